package vpc

import (
	"testing"

	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// eth0 is the second NIC, with the rules of nm-cloud-setup. The client is in another subnet, so it needs the last one.
func TestRulesOfNetworkManager(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	r := newRig(t, "s3", 2, nil)
	for _, h := range r.Hosts {
		for _, line := range []string{
			"link add first type veth peer name first2", "link set first up", "link set first2 up", "address add 10.0.2.11/24 dev first",
			"route replace default via 10.0.2.1 dev first", "route add 10.0.9.1 via 10.0.1.1", // to the store
			"route add 10.0.1.0/24 dev eth0 table 30201", "route add default via 10.0.1.1 dev eth0 table 30401",
			"rule add priority 30201 from " + h.primary.String() + " table 30201",
			"rule add priority 30350 table main suppress_prefixlength 0",
			"rule add priority 30401 from " + h.primary.String() + " table 30401",
		} {
			r.ip(h.id, line)
		}
	}
	r.begin(service + pair)
	r.says(r.a, "doctor", "nothing is wrong")
	r.ip("a", "rule add priority 100 from 10.0.1.50 table main")
	r.says(r.a, "doctor", "repliesAstray .*replies from 10.0.1.50")
}
