package vpc

import (
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// a program that writes the file stops after the first pool. Then a person says that this was meant.
func TestHalfWrittenFileReleasesNothing(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	r, second := newRig(t, "s3", 2, nil), Address.Next()
	others := object("ClaimsStore", "web", r.store.spec) + object("CloudProviderProfile", "web", r.Cloud.Profile())
	half := others + object("MobilityPool", "web", service+pair)
	r.writeFiles(half+object("MobilityPool", "api", strings.Replace(service, Address.String(), second.String(), 1)+pair), r.Hosts...)
	r.startAgents(r.Hosts...)
	r.awaitOn(second, r.a)
	for _, h := range r.Hosts {
		r.must(os.WriteFile(r.configPath(h), []byte(half), 0o600))
	}
	r.says(r.a, "doctor", "configRefused .*has lost MobilityPool api")
	r.awaitOn(second, r.a)
	for _, h := range r.Hosts {
		h.Agent.Signal(syscall.SIGHUP)
	}
	r.awaitOn(second, nil)
}

// only the mode automatic is refused without a ClaimsStore.
func TestForgottenStoreIsNoAllClear(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	r := newRig(t, "s3", 2, nil)
	const policy = `enabled: true, dryRunOnly: false, requireApproval: false, maxActionsPerRun: 10, allowedProviders: [aws], allowedProviderRefs: [web],
  allowedCIDRs: [10.0.0.0/16], allowedActions: [assign-secondary-ip, unassign-secondary-ip]`
	r.writeFiles(object("MobilityPool", "web", strings.Replace(service, "mode: automatic, ", "", 1)+pair)+
		object("ProviderActionPolicy", "web", policy)+object("CloudProviderProfile", "web", r.Cloud.Profile()), r.Hosts...)
	r.startAgents(r.Hosts...)
	r.WaitForHolder(r.a)
	for _, h := range r.Hosts {
		r.says(h, "doctor", "cannotTakeOver .*share no claims store")
		r.exports(h, "can_serve", 0)
	}
}

// an edit in place waits for a reload. Then a person stops the agents, and the service of the holder fails.
func TestObserveStopsBesideAnEditThatWaits(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	r := newRig(t, "s3", 2, nil)
	r.begin(listAddresses(series(Address, 2)) + ", " + checkedService + pair)
	writeInPlace := func(spec string) {
		for _, h := range r.Hosts {
			r.must(os.WriteFile(r.configPath(h), []byte(r.objects(spec)), 0o600))
		}
		time.Sleep(3 * time.Second) // the agents read their files every second
	}
	writeInPlace(strings.Replace(service, "mode: automatic, ", "", 1) + pair)
	r.says(r.b, "doctor", "configRefused .*may be half-written")
	r.a.StopService()
	r.WaitForHolder(r.b)
	r.a.StartService()
	r.WaitForHealth(r.a)

	writeInPlace(strings.Replace(service, "automatic", "observe", 1) + pair)
	r.b.StopService()
	r.staysOn(r.b, 30*time.Second) // longer than the rest after a move
	r.awaitOn(Address.Next(), r.b)
	r.says(r.a, "doctor", "configRefused .*may be half-written")

	r.configure(service+pair, r.Hosts...)
	r.WaitForHolder(r.a)
}
