package page

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
)

// readAxe returns the script of axe-core. npm fetches the version of tools/axe once.
func readAxe(t *testing.T) string {
	t.Helper()
	npm, err := exec.LookPath("npm")
	if err != nil {
		t.Skip("axe-core needs npm: install Node.js 26")
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	lock, err := os.ReadFile("../../tools/axe/package-lock.json")
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(cache, "tasuki", fmt.Sprintf("axe-%.8x", sha256.Sum256(lock)))
	script := filepath.Join(dir, "node_modules", "axe-core", "axe.min.js")
	if text, err := os.ReadFile(script); err == nil {
		return string(text)
	}
	if err := os.CopyFS(dir, os.DirFS("../../tools/axe")); err != nil && !os.IsExist(err) {
		t.Fatal(err)
	}
	cmd := exec.Command(npm, "ci", "--ignore-scripts", "--no-audit", "--no-fund")
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("npm ci in %s: %v\n%s", dir, err, out)
	}
	text, err := os.ReadFile(script)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// axe-core finds no problem in light and dark colors, on a desktop and on a phone.
func TestAccessibility(t *testing.T) {
	t.Run("files", func(t *testing.T) {
		p := openBrowser(t)
		html, _ := runPlan(t, append(planFiles, "-f", "../../examples/workloads.yaml", "-o", "html")...)
		p.openPage(html)
		checkAccessibility(t, p)
	})
	t.Run("past gaps", func(t *testing.T) {
		p := openBrowser(t)
		p.openPage(pageWithPast(t))
		checkAccessibility(t, p)
	})
}

func checkAccessibility(t *testing.T, p tab) {
	evaluate[bool](p, readAxe(t)+`; true`)
	p.openDetails()
	check := func(t *testing.T) {
		t.Helper()
		passes := evaluate[int](p, `axe.run(document).then((r) => { globalThis.judged = r; return r.passes.length; })`)
		if passes < 20 {
			t.Errorf("only %d rules were applied", passes)
		}
		for _, v := range evaluate[[]string](p, `judged.violations.map((v) => v.impact + ' ' + v.id + ': ' + v.help + '\n' + v.nodes.slice(0, 3).map((n) => n.html).join('\n'))`) {
			t.Error(v)
		}
	}
	for _, scheme := range []string{"light", "dark"} {
		p.setColorScheme(scheme)
		t.Run(scheme, check)
	}
	p.run(chromedp.EmulateViewport(360, 640, chromedp.EmulateMobile))
	t.Run("phone", check)
}
