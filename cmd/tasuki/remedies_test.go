package main

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/tasuki-io/tasuki/internal/nodes/reason"
)

// onePool describes a cluster with the NodePool api and its NodeClaim api-a.
type onePool struct {
	annotations string // of the NodePool
	life, age   string // of the NodeClaim
	policy      string // further fields
}

func (c onePool) String() string {
	return instants(fmt.Sprintf(`
{apiVersion: noderotation.io/v1alpha1, kind: RotationPolicy, metadata: {name: api}, spec: {nodePoolSelector: {names: [api]}, minRotationChances: 2, %s
  maintenanceWindows: [{timezone: UTC, days: [DAY(3)], start: "02:00", end: "06:00"}],
  surge: {readyTimeout: 15m, cooldownAfter: 10m, retryBackoff: 30m, matchNodeRequirements: {required: [topology.kubernetes.io/zone]}}}}
---
{apiVersion: karpenter.sh/v1, kind: NodePool, metadata: {name: api, annotations: {%s}}, spec: {template: {spec: {expireAfter: 720h, terminationGracePeriod: 1h, requirements: []}}}}
---
{apiVersion: karpenter.sh/v1, kind: NodeClaim, metadata: {name: api-a, labels: {karpenter.sh/nodepool: api}, creationTimestamp: "AGO(%s)"},
  spec: {expireAfter: %s, terminationGracePeriod: 1h, requirements: []},
  status: {nodeName: node-a, conditions: [{type: Ready, status: "True", reason: Ready, message: "", lastTransitionTime: "AGO(1h)"}]}}
---
{apiVersion: v1, kind: Node, metadata: {name: node-a, labels: {karpenter.sh/nodepool: api}}, status: {conditions: [{type: Ready, status: "True"}]}}
`, c.policy, c.annotations, c.age, c.life))
}

// ask runs a command on a cluster, and returns all that it prints.
func ask(t *testing.T, kubeconfig, line string) (string, int) {
	var out bytes.Buffer
	code := run(t.Context(), append(strings.Fields(line), "--kubeconfig", kubeconfig), nil, &out, &out)
	return out.String(), code
}

func serveCluster(t *testing.T, objects string) (kubeconfig string) {
	server, kubeconfig, err := newAPIServer(t.TempDir(), "# not JSON\n"+objects)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.CloseClientConnections(); server.Close() })
	return kubeconfig
}

// Each remedy in the table of reasons that changes the cluster with a command ends its problem.
func TestRemediesWork(t *testing.T) {
	exclusion := fmt.Sprintf(`exclude: [{from: "%.10s", to: "%.10s"}],`, instants("AGO(24h)"), instants("AGO(-120h)"))
	problems := map[reason.Code]struct {
		onePool
		command, symptom string
	}{
		reason.Frozen:               {onePool{`noderotation.io/not-recovered: "web is down"`, "720h", "600h", ""}, "plan", "needs a person"},
		reason.Never:                {onePool{"", "Never", "600h", ""}, "explain node api-a", "neverExpires"},
		reason.ExpiresBeforeWindow:  {onePool{"", "720h", "700h", ""}, "plan", "LOST: expiresBeforeWindow"},
		reason.NoWindowBeforeExpiry: {onePool{"", "720h", "620h", exclusion}, "plan", "LOST"},
		reason.ShortLead:            {onePool{"", "24h", "2h", ""}, "plan", "LOST"},
	}
	command := regexp.MustCompile(`tasuki ((?:rotate|unfreeze|freeze|cleanup)\b(?: api(?:-a)?| --\w+)*)`)
	for _, row := range reason.Table() {
		remedy := command.FindStringSubmatch(row.Code.Remedy("api", "api-a"))
		if remedy == nil {
			continue
		}
		t.Run(string(row.Code), func(t *testing.T) {
			p, known := problems[row.Code]
			if !known {
				t.Fatalf("no cluster has the problem that tasuki %s is to end", remedy[1])
			}
			kubeconfig := serveCluster(t, p.onePool.String())
			if out, _ := ask(t, kubeconfig, p.command); !strings.Contains(out, p.symptom) || !strings.Contains(out, string(row.Code)) {
				t.Fatalf("tasuki %s does not show the problem:\n%s", p.command, out)
			}
			if out, code := ask(t, kubeconfig, remedy[1]); code != exitOK {
				t.Fatalf("tasuki %s: exit code %d:\n%s", remedy[1], code, out)
			}
			if out, code := ask(t, kubeconfig, p.command); strings.Contains(out, p.symptom) || code != exitOK {
				t.Errorf("after tasuki %s, the exit code is %d:\n%s", remedy[1], code, out)
			}
		})
	}
}
