package capture

import (
	"testing"
	"time"
)

// story is what happens to a pool whose holder is b, by the second in which it happens.
type story map[int]func(*scene)

// takeoverSecond plays a story, and returns in which second host a claims the address; -1 if it does not within ten minutes.
func takeoverSecond(events story) int {
	s, k, _ := known()
	s.pools[0].Health, s.moveTime = &HealthCheck{Interval: time.Second, Timeout: time.Second, Failures: 3}, 10*time.Second
	s.reports = map[string]Report{"b": {Has: HasAll, Placed: true, Epoch: 2}}
	s.view.SetClaim(k, Claim{2, "b"}, s.now.Add(-time.Hour))
	for second := range 600 {
		if event := events[second]; event != nil {
			event(s)
		}
		d := s.decide()
		if len(claimChangesOf(d, k)) > 0 {
			return second
		}
		s.choices, s.troubles, s.now = d.Choices, d.Troubles, s.now.Add(time.Second)
	}
	return -1
}

func together(events ...func(*scene)) func(*scene) {
	return func(s *scene) {
		for _, event := range events {
			event(s)
		}
	}
}

func reports(node string, change func(*Report)) func(*scene) {
	return func(s *scene) {
		r := s.reports[node]
		change(&r)
		s.reports[node] = r
	}
}

func service(node string, c Code) func(*scene) {
	return reports(node, func(r *Report) { r.Service, r.Recovers = c, false })
}

func silence(reach Reach) func(*scene) {
	return func(s *scene) { s.dead, s.reach = map[string]bool{"b": true}, map[string]Reach{"b": reach} }
}

// A move takes ten seconds..
func TestWhenAMovePays(t *testing.T) {
	const never = -1
	fails, works := service("b", BarHealth), service("b", "")
	passesOnce := reports("b", func(r *Report) { r.Recovers = true })
	closed := func(is bool) func(*scene) { return reports("b", func(r *Report) { r.Stopped = is }) }
	paced := func(s *scene) { s.pools[0].Health.PacedByUser = true }
	doubt := func(is bool) func(*scene) { return func(s *scene) { s.beginsToFail = is } }
	hook := together(func(s *scene) { s.pools[0].OnAcquire = []string{"/notify"} }, service("a", BarDormant))
	starts := together(hook, func(s *scene) { s.pools[0].SaysStartsWithAddress = new(true) })
	moved := func(times int, left string) func(*scene) { // and the last move has only just ended
		return func(s *scene) {
			before := failure{s.now.Add(-11 * time.Second), times}
			s.troubles = map[Group]Trouble{{"p", "home"}: {Moves: times, futile: times, LastMove: s.now, holder: "b", failures: map[string]failure{left: before}}}
		}
	}
	withPauses := func(down, up int, first func(*scene)) story {
		events := story{}
		for second := 0; second < 600; second += down + up {
			events[second], events[second+down] = fails, works
		}
		events[0] = together(first, fails)
		return events
	}
	broken, repaired := service("a", BarHealth), service("a", "")
	replica, promoted := together(broken, func(s *scene) { s.pools[0].Health.PrimaryOnly = true }), repaired
	hangs := together(fails, reports("b", func(r *Report) { r.Hangs = true }))
	probes := func(ofA, ofC map[string]Reach) func(*scene) {
		return func(s *scene) {
			third := s.pools[0].Members[0]
			third.Node = "c"
			s.pools[0].Members, s.probes = append(s.pools[0].Members, third), map[string]map[string]Reach{"a": ofA, "c": ofC}
		}
	}
	for name, tt := range map[string]struct {
		story
		want int
	}{
		"the service stays dead":             {story{0: fails}, 10},
		"it restarts":                        {story{0: fails, 9: works}, never},
		"it restarts twice":                  {story{0: fails, 9: works, 11: fails, 20: works}, never},
		"it restarts three times":            {story{0: fails, 9: works, 11: fails, 20: works, 22: fails, 31: works}, 27},
		"its restarts are apart":             {story{0: fails, 9: works, 23: fails, 32: works, 46: fails, 55: works, 69: fails, 78: works}, never},
		"a restart after a shared failure":   {story{0: together(fails, service("a", BarHealth)), 60: together(works, service("a", "")), 65: fails, 74: works}, never},
		"its last check has passed":          {story{0: fails, 9: passesOnce, 12: works}, never},
		"it passes one check":                {story{0: fails, 9: passesOnce, 12: fails}, 12},
		"it fails, and then the host dies":   {story{0: fails, 5: silence(ReachDown)}, 10},
		"a route is missing":                 {story{0: service("b", BarRoute)}, 10},
		"the holder has no address":          {story{0: together(fails, reports("b", func(r *Report) { r.Has = HasNone }))}, 0},
		"the host dies":                      {story{0: silence(ReachDown)}, 10},
		"the user has set leaseTTL":          {story{0: together(silence(ReachDown), func(s *scene) { s.pools[0].WaitsForLease = true })}, 0},
		"the user has set the pace":          {story{0: together(fails, paced)}, 0},
		"the pace is not for a dead host":    {story{0: together(silence(ReachDown), paced)}, 10},
		"a drain ends the wait":              {story{0: fails, 3: func(s *scene) { s.drained["b"] = true }}, 3},
		"a shutdown ends the wait":           {story{0: fails, 3: reports("b", func(r *Report) { r.Leaving, r.ShutsDown = true, true })}, 3},
		"so does a node that leaves":         {story{0: fails, 3: reports("b", func(r *Report) { r.Leaving = true })}, 3},
		"both fail, and a is back first":     {story{0: together(fails, service("a", BarHealth)), 60: service("a", ""), 62: works}, never},
		"both fail, and only a is repaired":  {story{0: together(fails, service("a", BarHealth)), 60: service("a", "")}, 71},
		"a has only begun to fail":           {story{0: together(fails, paced, doubt(true)), 2: doubt(false), 3: works}, never},
		"a fails a check now and then":       {story{0: fails, 1: doubt(true), 2: doubt(false), 9: doubt(true), 10: doubt(false)}, 13},
		"it has just come from a":            {story{0: together(moved(1, "a"), fails)}, 20},
		"it has moved twice":                 {story{0: together(moved(2, "a"), fails, paced)}, 20},
		"it has moved very often":            {story{0: together(moved(99, "a"), fails)}, 20},
		"it has moved once, and b pauses":    {withPauses(15, 5, moved(1, "a")), 44},
		"it has moved twice, and b pauses":   {withPauses(15, 5, moved(2, "a")), 60},
		"it has moved often, and b pauses":   {withPauses(15, 5, moved(99, "a")), 60},
		"it has moved, and b mostly works":   {withPauses(7, 8, moved(99, "a")), 306},
		"it has moved, and b serves briefly": {story{0: moved(2, "a"), 9: fails}, 29},
		"it has moved, and b serves well":    {story{0: moved(99, "a"), 10: fails}, 30},
		"it has moved once, b serves well":   {story{0: moved(1, "a"), 10: fails}, 20},
		"it has moved, and b serves longer":  {story{0: moved(99, "a"), 20: fails}, 30},
		"it has moved, long ago":             {story{0: moved(2, "a"), 400: fails}, 410},
		"it has moved, but never from a":     {story{0: together(moved(2, "c"), fails)}, 10},
		"it has moved, and the host dies":    {story{0: together(moved(2, "a"), silence(ReachDown))}, 10},
		"it has moved, and a has priority":   {story{0: together(moved(2, "a"), func(s *scene) { s.pools[0].Members[1].Priority = 1 })}, 160},
		"it has moved, and a rollout comes":  {story{0: together(moved(2, "a"), fails, paced, closed(true))}, 0},
		"it has moved, and the port closes":  {story{0: together(moved(2, "a"), fails), 5: closed(true)}, 20},
		"a switchover":                       {story{0: replica, 30: fails, 32: promoted}, 32},
		"a switchover after an election":     {story{0: replica, 30: fails, 90: promoted}, 90},
		"the replica is promoted first":      {story{0: replica, 30: promoted, 31: fails}, 31},
		"a switchover, and b hangs":          {story{0: replica, 30: promoted, 33: hangs}, 33},
		"the primary restarts":               {story{0: replica, 30: fails, 90: works}, never},
		"the primary is back with a":         {story{0: replica, 30: fails, 32: together(promoted, passesOnce), 34: works}, never},
		"a was repaired earlier":             {story{0: broken, 30: repaired, 33: fails}, 43},
		"a switchover that is not declared":  {story{0: broken, 30: fails, 32: repaired}, 43},
		"the primary dies":                   {story{0: replica, 30: silence(ReachDown), 33: promoted}, 33},
		"it dies, and nobody is promoted":    {story{0: replica, 30: silence(ReachDown)}, never},
		"two primaries":                      {story{0: replica, 30: promoted}, never},
		"a restarts, and then b":             {story{0: broken, 6: repaired, 7: fails, 13: works}, never},
		"a notices a shared failure first":   {story{20: broken, 22: fails, 60: repaired, 62: works}, never},
		"a switch back":                      {story{0: together(moved(2, "a"), replica), 12: fails, 13: promoted}, 13},
		"a guess, and a restart":             {story{0: together(hook, fails), 24: works}, never},
		"a guess, and a dead service":        {story{0: together(hook, fails)}, 25},
		"a guess, and a dead host":           {story{0: together(hook, silence(ReachDown))}, 10},
		"a guess, and a stopped agent":       {story{0: together(hook, silence(ReachUp))}, never},
		"a guess, and no probes":             {story{0: together(hook, silence(ReachNever))}, 310},
		"a guess, and a port closed earlier": {story{0: together(hook, silence(ReachCut))}, 310},
		"it starts, and a dead service":      {story{0: together(starts, fails)}, 10},
		"it starts, and no probes":           {story{0: together(starts, silence(ReachNever))}, 10},
		"two cannot reach the holder":        {story{0: probes(map[string]Reach{"b": ReachCut, "c": ReachUp}, map[string]Reach{"b": ReachCut, "a": ReachUp})}, 10},
		"nor each other":                     {story{0: probes(map[string]Reach{"b": ReachCut, "c": ReachNever}, map[string]Reach{"b": ReachCut})}, never},
		"one cannot reach the holder":        {story{0: probes(map[string]Reach{"b": ReachCut, "c": ReachUp}, nil)}, never},
	} {
		if got := takeoverSecond(tt.story); got != tt.want {
			t.Errorf("%s: a takes over in second %d, want %d", name, got, tt.want)
		}
	}
}

// a call that may have an effect cannot be recalled, so the move goes on.
func TestNoWayBackAfterACall(t *testing.T) {
	for unanswered, want := range []Holder{"b", "a"} {
		s, k, nic := known()
		s.reports, s.troubles = map[string]Report{"b": {Has: HasAll}}, map[Group]Trouble{{"p", "home"}: {holder: "b", since: s.now}}
		s.view.SetClaim(k, Claim{3, "a"}, s.now)
		s.view.RecordAction(Action{Token: Token{Assign, k, 3, "a"}, Target: nic, State: Failed, Attempts: 1, Unanswered: unanswered})
		if c := s.decide().Choices[Group{"p", "home"}]; c.To != want {
			t.Errorf("after %d calls without an answer: %+v, want %s", unanswered, c, want)
		}
	}
}
