package lab

import (
	"archive/tar"
	"bytes"
	"errors"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/test/lab/machine"
)

// Image is a container image with one layer. The file /www/index.html holds the name of its repository, so no two images share a layer.
type Image struct {
	Repository string
	Tag        string // "latest" if empty
	Entrypoint []string
	StopSignal string // SIGTERM if empty

	// Programs are those of BusyBox that the image has in /bin.
	Programs []string
	// Executables maps a path in the image to a program of this computer. The program brings its shared libraries.
	Executables map[string]string
	// Copies are files and folders of this computer. They have the same path in the image.
	Copies []string
	// Texts maps a path in the image to its content.
	Texts map[string]string
}

const nginxSettings = `
daemon off;
user root root;
pid /tmp/nginx.pid;
events {}
http {
	access_log off;
	client_body_temp_path /tmp;
	proxy_temp_path /tmp;
	fastcgi_temp_path /tmp;
	scgi_temp_path /tmp;
	uwsgi_temp_path /tmp;
	server { listen 8080; root /www; }
}
`

// Nginx returns an image without a shell that serves the name of its repository at port 8080. It has the stop signal of nginx's usual image.
func Nginx(repository string) Image {
	return Image{
		Repository:  repository,
		Entrypoint:  strings.Fields("nginx -e stderr -c /etc/nginx.conf"),
		StopSignal:  "SIGQUIT",
		Executables: map[string]string{"/bin/nginx": machine.Downloaded("servers/sbin/nginx")},
		Texts:       map[string]string{"/etc/nginx.conf": nginxSettings, "/etc/passwd": "root:x:0:0::/:\n", "/etc/group": "root:x:0:\n"},
	}
}

func (image Image) layer() ([]byte, error) {
	var out bytes.Buffer
	w := layerWriter{archive: tar.NewWriter(&out), copied: map[string]bool{}}
	for _, dir := range []string{"/bin/", "/tmp/", "/www/"} {
		w.add(tar.Header{Name: dir}, nil)
	}
	w.add(tar.Header{Name: "/www/index.html"}, []byte(image.Repository))
	for _, path := range slices.Sorted(maps.Keys(image.Texts)) {
		w.add(tar.Header{Name: path}, []byte(image.Texts[path]))
	}
	for _, program := range image.Programs {
		w.link("/bin/"+program, machine.Downloaded("debian/bin/busybox"))
	}
	for _, path := range slices.Sorted(maps.Keys(image.Executables)) {
		w.link(path, image.Executables[path])
		for _, library := range librariesOf(image.Executables[path]) {
			w.copy(library)
		}
	}
	for _, path := range image.Copies {
		w.copyTree(path)
	}
	err := errors.Join(w.err, w.archive.Close())
	return out.Bytes(), err
}

var libraryPath = regexp.MustCompile(`(/\S+) \(0x`)

// librariesOf returns the shared libraries that a program loads at its start. A static program has none, and ldd then fails.
func librariesOf(program string) (paths []string) {
	listing, _ := exec.Command("ldd", program).Output()
	for _, match := range libraryPath.FindAllSubmatch(listing, -1) {
		paths = append(paths, filepath.Clean(string(match[1])))
	}
	return paths
}

// layerWriter collects its errors. Files keep the path that they have on this computer, because programs find their data by that path.
type layerWriter struct {
	archive *tar.Writer
	copied  map[string]bool
	err     error
}

func (w *layerWriter) add(header tar.Header, content []byte) {
	header.Name = strings.TrimPrefix(header.Name, "/")
	header.Mode = 0o777
	header.Size = int64(len(content))
	headerErr := w.archive.WriteHeader(&header)
	_, writeErr := w.archive.Write(content)
	w.err = errors.Join(w.err, headerErr, writeErr)
}

func (w *layerWriter) link(path, file string) {
	w.copy(file)
	w.add(tar.Header{Name: path, Typeflag: tar.TypeSymlink, Linkname: file}, nil)
}

func (w *layerWriter) copy(file string) {
	if w.copied[file] {
		return
	}
	w.copied[file] = true
	content, err := os.ReadFile(file)
	w.err = errors.Join(w.err, err)
	w.add(tar.Header{Name: file}, content)
}

func (w *layerWriter) copyTree(root string) {
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			w.copy(path)
		}
		return err
	})
	w.err = errors.Join(w.err, err)
}
