package main

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

type fakeAlert struct {
	severity            string
	silenced, inhibited bool
}

// alertmanagerWith answers GET /api/v2/alerts as Alertmanager does: it leaves out only what the query excludes.
func alertmanagerWith(alerts ...fakeAlert) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet || r.URL.Path != "/api/v2/alerts" {
			http.NotFound(w, r)
			return
		}
		query, found := r.URL.Query(), []any{}
		for _, a := range alerts {
			matches := !query.Has("filter") || query.Get("filter") == `severity="`+a.severity+`"`
			hidden := a.silenced && query.Get("silenced") == "false" || a.inhibited && query.Get("inhibited") == "false"
			if matches && !hidden {
				found = append(found, map[string]any{"labels": map[string]string{"severity": a.severity}})
			}
		}
		_ = json.NewEncoder(w).Encode(found)
	}
}

// TestFreezeWhileAlertsFire runs the script of the monitoring recipes.
func TestFreezeWhileAlertsFire(t *testing.T) {
	tier.Declare(t, tier.CI) // runs curl, and waits for its timeout
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("needs curl")
	}
	page, err := os.ReadFile("../../docs/nodes/reference/monitoring.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## Freeze while alerts fire\n")
	section, _, _ = strings.Cut(section, "\n#")
	script := regexp.MustCompile(`(?m)(^    .*\n)+`).FindString(section)
	variant := regexp.MustCompile("write `(.+?)` for `(.+?)`").FindStringSubmatch(section)
	if script == "" || variant == nil {
		t.Fatalf("the page lacks the script or its variant:\n%s", section)
	}
	failOpen := strings.Replace(script, variant[2], variant[1], 1)

	const (
		renewed = "in 10 minutes"
		distant = "2099-01-01T00:00:00Z"
	)
	soon := time.Now().Add(5 * time.Minute).UTC().Format(time.RFC3339)
	firing := alertmanagerWith(fakeAlert{severity: "critical"})
	fails := func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "[]", http.StatusServiceUnavailable) }
	for name, tt := range map[string]struct {
		script       string
		alertmanager http.HandlerFunc
		before, want string // the freeze of the NodePool api
		wantOther    string // that of the NodePool web, which had none
	}{
		"an alert fires":            {script, firing, "", renewed, renewed},
		"it still fires":            {script, firing, soon, renewed, renewed},
		"no alert fires":            {script, alertmanagerWith(), "", "", ""},
		"the alert has ended":       {script, alertmanagerWith(), soon, soon, ""},
		"only a warning fires":      {script, alertmanagerWith(fakeAlert{severity: "warning"}), "", "", ""},
		"silenced and inhibited":    {script, alertmanagerWith(fakeAlert{severity: "critical", silenced: true}, fakeAlert{severity: "critical", inhibited: true}), "", "", ""},
		"a longer freeze":           {script, firing, distant, distant, renewed},
		"a longer freeze, no alert": {script, alertmanagerWith(), distant, distant, ""},
		"a freeze without an end":   {script, firing, "forever", "forever", renewed},
		"an error":                  {script, fails, "", renewed, renewed},
		"a login page":              {script, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "<html>") }, "", renewed, renewed},
		"no answer":                 {script, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, "", renewed, renewed},
		"the variant, an error":     {failOpen, fails, "", "", ""},
		"the variant, an alert":     {failOpen, firing, "", renewed, renewed},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			cluster, kubeconfig, err := newAPIServer(dir, testObjects(t))
			if err != nil {
				t.Fatal(err)
			}
			defer cluster.Close()
			if tt.before != "" {
				cluster.annotate(t, &karpv1.NodePool{ObjectMeta: metav1.ObjectMeta{Name: "api"}}, record.AnnotationFreeze+"="+tt.before)
			}
			alertmanager := httptest.NewServer(tt.alertmanager)
			defer alertmanager.Close()
			self, err := os.Executable()
			if err == nil {
				err = os.Symlink(self, filepath.Join(dir, "tasuki"))
			}
			if err != nil {
				t.Fatal(err)
			}

			shell := exec.CommandContext(t.Context(), "sh", "-ec", tt.script)
			shell.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "HOME=" + dir, "KUBECONFIG=" + kubeconfig, "ALERTMANAGER=" + alertmanager.URL, asProgram + "=1"}
			began := time.Now().Truncate(time.Second)
			out, err := shell.CombinedOutput()
			if err != nil {
				t.Fatalf("%v\n%s", err, out)
			}

			for name, want := range map[string]string{"api": tt.want, "web": tt.wantOther} {
				var pool karpv1.NodePool
				if err := cluster.store.Get(t.Context(), client.ObjectKey{Name: name}, &pool); err != nil {
					t.Fatal(err)
				}
				got := pool.Annotations[record.AnnotationFreeze]
				end, _ := time.Parse(time.RFC3339, got)
				if set := end.Add(-10 * time.Minute); !set.Before(began) && !set.After(time.Now()) {
					got = renewed
				}
				if got != want {
					t.Errorf("the freeze of NodePool %s ends %q, want %q\n%s", name, got, want, out)
				}
			}
		})
	}
}
