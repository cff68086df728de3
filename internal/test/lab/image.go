package lab

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
)

const ociType = "application/vnd.oci.image."

// PushImage puts an image into the registry of a lab with real nodes.
func (l *Lab) PushImage(ctx context.Context, image Image) error {
	files, err := image.layer()
	if err != nil {
		return err
	}
	l.mu.Lock()
	l.layers[digestOf(files)] = true
	l.mu.Unlock()
	settings, err := json.Marshal(struct {
		Env, Entrypoint []string
		StopSignal      string
	}{[]string{"PATH=/bin"}, image.Entrypoint, image.StopSignal})
	if err != nil {
		return err
	}
	layer, err := l.pushBlob(ctx, image.Repository, "layer.v1.tar", files)
	if err != nil {
		return err
	}
	config, err := l.pushBlob(ctx, image.Repository, "config.v1+json", fmt.Appendf(nil,
		`{"os": "linux", "architecture": "amd64", "config": %s, "rootfs": {"type": "layers", "diff_ids": [%q]}}`,
		settings, digestOf(files)))
	if err != nil {
		return err
	}
	_, _, err = l.askRegistry(ctx, http.MethodPut, "/v2/"+image.Repository+"/manifests/"+cmp.Or(image.Tag, "latest"), ociType+"manifest.v1+json",
		fmt.Appendf(nil, `{"schemaVersion": 2, "config": %s, "layers": [%s]}`, config, layer))
	return err
}

// CopyTag gives an image of "make image" a second tag.
func (l *Lab) CopyTag(ctx context.Context, repository, from, to string) error {
	manifests := "/v2/" + repository + "/manifests/"
	_, index, err := l.askRegistry(ctx, http.MethodGet, manifests+from, ociType+"index.v1+json", nil)
	if err == nil {
		_, _, err = l.askRegistry(ctx, http.MethodPut, manifests+to, ociType+"index.v1+json", index)
	}
	return err
}

// pushBlob uploads a blob, and returns its descriptor in JSON.
func (l *Lab) pushBlob(ctx context.Context, repository, kind string, blob []byte) (string, error) {
	upload, _, err := l.askRegistry(ctx, http.MethodPost, "/v2/"+repository+"/blobs/uploads/", "", nil)
	if err == nil {
		_, _, err = l.askRegistry(ctx, http.MethodPut, upload.Get("Location")+"&digest="+digestOf(blob), "application/octet-stream", blob)
	}
	return fmt.Sprintf(`{"mediaType": %q, "digest": %q, "size": %d}`, ociType+kind, digestOf(blob), len(blob)), err
}

func digestOf(blob []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(blob)) }

func (l *Lab) askRegistry(ctx context.Context, method, path, mediaType string, body []byte) (http.Header, []byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+l.address(registryPort)+path, bytes.NewReader(body))
	if err != nil {
		return nil, nil, err
	}
	request.Header = http.Header{"Accept": {mediaType}, "Content-Type": {mediaType}}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if response.StatusCode >= 300 {
		err = fmt.Errorf("the registry answers %s %s with %s: %s", method, path, response.Status, answer)
	}
	return response.Header, answer, err
}
