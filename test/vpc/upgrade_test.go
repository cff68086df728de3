package vpc

import (
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// lastRelease is the only release that has to work beside this one.
const lastRelease = "582d1acf"

// buildRelease builds the agent of a commit, unless the cache has it.
func buildRelease(t *testing.T, commit string) string {
	tier.Declare(t, tier.CI)
	if err := CheckRequirements(); err != nil {
		t.Skip("needs root, and a minute")
	}
	if err := exec.Command("git", "cat-file", "-e", commit).Run(); err != nil {
		t.Skipf("this checkout lacks commit %s: run git fetch --unshallow", commit)
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(cache, "tasuki", "agent-"+commit+"-"+runtime.Version(), "tasuki-agent")
	const script = `test ! -x "$3" || exit 0; git -C ../.. archive "$1" | tar -x -C "$2"; cd "$2"; go build -ldflags="-s -w" -o "$3.$$" ./cmd/tasuki-agent; mv "$3.$$" "$3"`
	if out, err := exec.Command("sh", "-ec", script, "sh", commit, t.TempDir(), path).CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", commit, err, out)
	}
	return path
}

// An agent of a release and a new one replace each other, and an upgrade of either moves no address.
func TestMixedPair(t *testing.T) {
	tier.Declare(t, tier.CI)
	released := buildRelease(t, lastRelease) // before the parallel tests begin: beside a compiler, their clients lose requests
	t.Parallel()
	run := func(when tier.Tier, name string, check func(t *testing.T, released string)) {
		t.Run(name, func(t *testing.T) {
			tier.Declare(t, when)
			t.Parallel()
			check(t, released)
		})
	}
	run(tier.CI, "failovers", checkMixedPair)
	run(tier.Long, "upgrade-steps", checkUpgradeSteps)
	run(tier.Long, "Elastic-IPs", checkMixedElasticIPs)
	run(tier.Long, "a-refused-address", checkMixedRefusedAddress)
	run(tier.Long, "attachments", checkMixedAttachments)
	run(tier.Long, "attachments-there-and-back", checkAttachmentsThereAndBack)
	run(tier.Long, "onRelease", checkMixedOnRelease)
	run(tier.Long, "a-former-primary", checkMixedFormerPrimary)
}

// The records of ef18794e say neither which routes an agent has placed, nor to which pool an attachment belongs.
func TestRecordsOfAnEarlierAgent(t *testing.T) {
	tier.Declare(t, tier.Long)
	earlier := buildRelease(t, "ef18794e")
	t.Parallel()
	t.Run("a-retired-public-address", func(t *testing.T) { checkRetiredPublicAddress(t, earlier) })
	t.Run("routes", func(t *testing.T) { checkRoutesOfARelease(t, earlier) })
	t.Run("a-full-NIC", func(t *testing.T) { checkFullNICOfARelease(t, earlier) })
}

func checkMixedPair(t *testing.T, released string) {
	for first, store := range []string{"etcd", "s3"} {
		t.Run(store, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, store, 2, nil)
			current := r.agent
			r.agent = released
			r.begin(service + pair)
			r.agent = current
			r.startAgents(r.Hosts[first])
			r.staysOn(r.a, afterLease)
			for _, h := range r.Hosts {
				r.says(h, "doctor", "nothing is wrong")
				h.StopService()
				r.WaitForHolder(r.without(h)...)
				h.StartService()
				r.WaitForHealth(h)
			}
			r.startAgents(r.Hosts[1-first])
			r.staysOn(r.a, afterLease)
			r.says(r.a, "status", "held +a +3 ")
		})
	}
}

// checkMixedElasticIPs moves a pool from a released agent to a new one, and on to a released one.
func checkMixedElasticIPs(t *testing.T, released string) {
	p := manyElasticIPs(t, 5)
	current := p.agent
	p.agent = released
	p.beginOnSlowCloud()
	p.agent = current
	p.startAgents(p.b)
	p.WaitForHealth(p.b)
	p.failOver()
	p.awaitAllOn(p.b)
	p.b.Command("drain", "b", "--wait")
	p.awaitHeld(p.WaitForHolder(p.Hosts[2]), 3)
}

// the new agent on a offers one address to released agents. Only c can get it, so the pool must end there.
func checkMixedRefusedAddress(t *testing.T, released string) {
	p := manyElasticIPs(t, 3)
	c, current := p.Hosts[2], p.agent
	p.agent = released
	p.beginWithoutLastAddress()
	p.agent = current
	p.startAgents(p.a)
	p.refuseLastAddress(unauthorized, p.a, p.b)
	p.configure(p.spec(), p.Hosts...)
	p.awaitAllOn(c)
	p.WaitForHolder(c)
}

// an address keeps its attachments when it moves from a released agent to a new one.
func checkMixedAttachments(t *testing.T, released string) {
	p := newAttachedPair(t)
	current := p.agent
	p.agent = released
	p.beginAttached()
	p.agent = current
	p.startAgents(p.b)
	p.exports(p.b, "can_serve", 1)
	p.a.Command("drain", "a", "--wait")
	p.expectWholeOn(p.b)
	p.a.Command("undrain", "a")
	p.says(p.a, "doctor", "nothing is wrong")
	p.startAgents(p.a)
	p.b.Command("drain", "b")
	p.expectWholeOn(p.a)
}

// one address has retired before the upgrade, and the other one serves.
func checkRetiredPublicAddress(t *testing.T, released string) {
	p := newAttachedPair(t)
	current := p.agent
	p.agent = released
	p.beginAttached()
	p.a.Command("drain", "a", "--wait")
	rest := listAddresses(p.addresses[:1]) + pacedService + pair
	p.configure(rest, p.Hosts...)
	p.awaitOn(p.lastAddress(), nil)
	p.a.Command("undrain", "a")

	// Only the store knows the attachments when the released holder has died and its NIC is deleted.
	p.agent = current
	p.startAgents(p.a)
	p.exports(p.a, "can_serve", 1)
	p.b.Die()
	p.arm.PlaceAddress("", Address)
	p.awaitWholeOn(p.a)
	p.configure(listAddresses(p.addresses)+pacedService+pair, p.a)
	p.awaitOn(p.lastAddress(), p.a)
	if got := p.arm.AttachedTo(p.lastAddress()); len(got) > 0 {
		t.Errorf("the retired address has got %q", got)
	}
}

// the release has listed its routes, but not whether it has placed them.
func checkRoutesOfARelease(t *testing.T, released string) {
	p := manyRoutes(t, 2)
	current := p.agent
	p.agent = released
	p.begin(p.spec())
	p.awaitHeld(p.a, 1)
	p.agent = current
	p.startAgents(p.a)
	p.configure(strings.Replace(p.spec(), ", rtb-3", "", 1), p.Hosts...)
	p.says(p.a, "doctor", "partStays .*rtb-3")
	if p.zones.RouteTarget("rtb-3", p.lastAddress()) != p.a.NIC {
		t.Error("the route in rtb-3 is gone")
	}
}

// a drain waits for onRelease, whichever release has the addresses next.
func checkMixedOnRelease(t *testing.T, released string) {
	r := newRig(t, "s3", 2, nil)
	current := r.agent
	r.agent = released
	r.beginWithOnRelease("sleep 4")
	r.agent = current
	r.startAgents(r.a)
	r.a.Command("drain", "a", "--wait")
	r.expectOnReleaseEnded()
	r.a.Command("undrain", "a")
	r.b.Command("drain", "b", "--wait")
	r.WaitForHolder(r.a)
}

// the released agent on b reads the report of a rival, and switchovers are fast in both directions.
func checkMixedFormerPrimary(t *testing.T, released string) {
	r := newRig(t, "s3", 2, nil)
	current := r.agent
	r.agent = released
	r.b.StopService()
	r.begin(database + pair)
	r.agent = current
	r.startAgents(r.a)
	expectFastSwitchover := func(from, to *Host) {
		report := r.Watch(func() {
			from.StopService()
			to.StartService()
			r.WaitForHolder(to)
		})
		if t.Log(report); report.LongestGap > 4*time.Second {
			t.Errorf("want a gap of at most four seconds from %s to %s", from.Name, to.Name)
		}
	}
	expectFastSwitchover(r.a, r.b)
	r.a.StartService()
	r.staysOn(r.b, 17*time.Second)
	r.says(r.b, "doctor", "passes on a and b")
	r.restartService(r.b, 4*time.Second)
	r.staysOn(r.b, 3*time.Second)
	r.a.StopService()
	r.staysOn(r.b, 6*time.Second)
	expectFastSwitchover(r.b, r.a)
}

// an upgrade without a drain leaves four private addresses of unknown origin on a full NIC. After the remedy of doctor, two of the
// Elastic IPs are replaced, and the holder loses its power.
func checkFullNICOfARelease(t *testing.T, released string) {
	p := manyElasticIPs(t, 6)
	for _, h := range p.Hosts {
		limitAddresses(p.zones.EC2.EC2, h, 5)
	}
	all, current := p.addresses, p.agent
	p.addresses, p.agent = all[:4], released
	p.begin(listElasticIPs(p.addresses) + ", " + checkedService + pair)
	p.awaitHeld(p.a, 1)
	p.agent = current
	p.startAgents(p.a, p.b)
	p.says(p.a, "doctor", "partTakesRoom .*10.0.1.103")

	p.a.Command("drain", "a", "--wait")
	for _, private := range series(netip.MustParseAddr("10.0.1.100"), 4) {
		p.zones.PlaceAddress("", private)
	}
	p.a.Command("undrain", "a")
	p.says(p.a, "doctor", "nothing is wrong")
	p.b.Command("drain", "b", "--wait")
	p.b.Command("undrain", "b")
	p.says(p.a, "doctor", "nothing is wrong")

	p.addresses = slices.Concat(all[:2], all[4:])
	entries := strings.NewReplacer(".102/", ".104/", ".103/", ".105/").Replace(listElasticIPs(p.addresses))
	p.configure(entries+", "+checkedService+pair, p.a, p.b)
	p.awaitAllOn(p.a)
	p.a.Die()
	p.awaitAllOn(p.b)
	p.WaitForHolder(p.b)
}
