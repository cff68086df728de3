package vpc

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// beginWithApproval lets a serve, and then asks for approvals on some hosts.
func beginWithApproval(t *testing.T, hosts func(*rig) []*Host) *rig {
	t.Parallel()
	r := newRig(t, "s3", 2, nil)
	r.begin(service + pair)
	r.configure(strings.Replace(service, "automatic", "approve", 1)+pair, hosts(r)...)
	for _, h := range hosts(r) {
		r.says(h, "status", "mode is approve")
	}
	return r
}

// nobody approves during a reboot. A command that waits for its timeout prints other words.
func TestHandoverAwaitsNoApproval(t *testing.T) {
	tier.Declare(t, tier.Long)
	r := beginWithApproval(t, func(r *rig) []*Host { return r.Hosts })
	r.wantOnce(r.a, "handover --timeout 50s", true, "node a keeps addresses: an approval on b is missing")
	r.WaitForHolder(r.a)
	var actions []struct {
		ID string
	}
	r.must(json.Unmarshal([]byte(r.b.Command("actions", "list", "-o", "json")), &actions))
	r.b.Command("actions", "approve", actions[0].ID)
	r.WaitForHolder(r.b)
	r.says(r.a, "handover --timeout 55s", "has handed over") // although nobody approves its release
}

func TestHandoverToHostThatAloneNeedsApproval(t *testing.T) {
	tier.Declare(t, tier.Long)
	r := beginWithApproval(t, func(r *rig) []*Host { return []*Host{r.b} })
	r.wantOnce(r.a, "handover --timeout 50s", true, "node a keeps addresses", "an approval on b is probably missing")
}
