package vpc

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// poolOf returns the spec of a pool with the addresses from one index up to another.
func (p attachedPair) poolOf(from, to int) string {
	return listAddresses(p.addresses[from:to]) + pacedService + pair
}

// moveToB drains a, and ends the drain. What a had before tasuki came would stay on its NIC when it leaves its pool.
func (p attachedPair) moveToB() {
	p.a.Command("drain", "a", "--wait")
	p.expectWholeOn(p.b)
	p.a.Command("undrain", "a")
}

func (r *rig) logs(pattern string) {
	r.t.Helper()
	r.eventually(func() (bool, string) {
		return regexp.MustCompile(pattern).MatchString(r.a.Agent.LogTail() + r.b.Agent.LogTail()), "no log says " + pattern
	})
}

//
func TestPublicAddressInUseFollowsIntoAnotherPool(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	begin := func(t *testing.T) attachedPair {
		t.Parallel()
		p := newAttachedPair(t)
		p.configureTwo(p.poolOf(0, 1), "api", p.poolOf(1, 2))
		p.startAgents(p.Hosts...)
		p.says(p.a, "status", "(?s) held .* held ")
		p.exports(p.b, "can_serve", 1)
		p.moveToB()
		return p
	}
	t.Run("merged", func(t *testing.T) {
		p := begin(t)
		p.configure(p.poolOf(0, 2), p.Hosts...)
		p.says(p.b, "explain "+p.lastAddress().String(), "in MobilityPool web(?s:.*)State +held")
		p.says(p.b, "doctor", "nothing is wrong")
		p.b.Command("drain", "b", "--wait")
		p.expectWholeOn(p.a)
		p.WaitForHolder(p.a)
		p.says(p.a, "explain "+p.lastAddress().String(), "public-1, brought from MobilityPool api")
		p.logs("brings an attachment into another pool.*public-1")
	})
	t.Run("swapped", func(t *testing.T) {
		p := begin(t)
		p.configureTwo(p.poolOf(1, 2), "api", p.poolOf(0, 1))
		// Neither pool keeps an address, so both begin on the first member.
		p.expectWholeOn(p.a)
		p.WaitForHolder(p.a)
	})
	t.Run("split, and the holder is deleted with its NIC", func(t *testing.T) {
		p := beginAttachedPair(t)
		p.configureTwo(p.poolOf(0, 1), "api", p.poolOf(1, 2))
		p.says(p.a, "explain "+p.lastAddress().String(), "in MobilityPool api(?s:.*)State +held")
		p.a.Die()
		for _, a := range p.addresses {
			p.arm.PlaceAddress("", a)
		}
		p.expectWholeOn(p.b)
		p.WaitForHolder(p.b)
	})
}

//
func TestForgetEndsARetiredPublicAddress(t *testing.T) {
	tier.Declare(t, tier.Long)
	p := beginAttachedPair(t)
	last := p.lastAddress().String()
	p.moveToB()
	p.configure(p.poolOf(0, 1), p.Hosts...)
	p.awaitOn(p.lastAddress(), nil)
	p.says(p.a, "forget "+last, "forgotten for .*public-1")
	p.says(p.b, "explain "+last, "is in no pool of node b")
	p.configure(p.poolOf(0, 2), p.Hosts...)
	p.awaitOn(p.lastAddress(), p.b)
	p.says(p.b, "doctor", "nothing is wrong")
	if got := p.arm.AttachedTo(p.lastAddress()); len(got) > 0 {
		t.Errorf("the internal frontend has got %q", got)
	}
	p.WaitForHolder(p.b)
}

// the release would store the public address again, so forget has to wait for it. Then the edit is taken back.
func TestMistypedEditKeepsThePublicAddress(t *testing.T) {
	tier.Declare(t, tier.Long)
	p := beginAttachedPair(t)
	last := p.lastAddress().String()
	p.moveToB()
	p.configure(p.poolOf(0, 1), p.Hosts...)
	p.says(p.a, "explain "+last, "public-1, returns only in MobilityPool web, until ")
	if out, err := p.a.tryCommand("forget", last); err == nil || !strings.Contains(out, "node b has not released") {
		t.Errorf("during the release, forget says: %s", out)
	}
	p.awaitOn(p.lastAddress(), nil)
	time.Sleep(2 * time.Second)
	p.configure(p.poolOf(0, 2), p.Hosts...)
	p.expectWholeOn(p.b)
}

// the last release stores the attachments, and gets them back. At each change of the release, only the store has them.
func checkAttachmentsThereAndBack(t *testing.T, released string) {
	p := newAttachedPair(t)
	current := p.agent
	p.agent = released
	p.beginAttached()
	p.moveToB()
	restartWith := func(agent string) {
		p.stopAgents()
		for _, a := range p.addresses {
			p.arm.PlaceAddress("", a)
		}
		p.agent = agent
		p.startAgents(p.Hosts...)
		p.b.Command("drain", "b")
		p.expectWholeOn(p.a)
		p.says(p.a, "status", "(?s) held .* held ")
		p.b.Command("undrain", "b")
		p.exports(p.b, "can_serve", 1)
		p.moveToB()
	}
	restartWith(current)
	p.configureTwo(p.poolOf(0, 1), "api", p.poolOf(1, 2))
	p.says(p.a, "explain "+p.lastAddress().String(), "brought from MobilityPool web")
	restartWith(released)
}
