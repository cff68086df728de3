package vrrp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/wake"
)

const (
	checkInterval = 100 * time.Millisecond
	// takeoverDelay gives the previous MASTER time to stop answering.
	takeoverDelay = 200 * time.Millisecond
	// firstQueryDelay gives keepalived time to report by itself after it opened the FIFO.
	firstQueryDelay = 200 * time.Millisecond
	// searchInterval is how often keepalived is asked for missing states, and the writer of the FIFO is looked up.
	searchInterval      = 5 * time.Second
	searchRetryInterval = 500 * time.Millisecond // while the writer is not found
)

// Watch reads one notify FIFO.
type Watch struct {
	path           string
	advertInterval time.Duration
	onChange       func(State)
	host           host

	// Only Run uses these.
	instances  []*instance
	fifo       *fifo
	keepalived keepalived
	readAnswer func() map[string]report // of a keepalived that was asked; nil if none was
	nextQuery  time.Duration
	queryError string

	mu        sync.Mutex
	states    map[string]State
	lastCheck time.Duration
}

// New returns a Watch for the FIFO that vrrp_notify_fifo names, with exactly that path. Each FIFO needs one Watch for all
// its instances: two would take reports from each other. advertInterval is the longest advert_int of the instances, 1 s
// by default. Run calls onChange, if it is not nil, with each State whose Sequence has risen.
func New(fifo string, advertInterval time.Duration, onChange func(State), instances ...string) (*Watch, error) {
	switch {
	case !filepath.IsAbs(fifo):
		return nil, fmt.Errorf("notify FIFO %q: give its whole path", fifo)
	case len(instances) == 0 || slices.Contains(instances, ""):
		return nil, fmt.Errorf("notify FIFO %s: name the VRRP instances to watch (%q)", fifo, instances)
	case advertInterval < 0:
		return nil, fmt.Errorf("notify FIFO %s: the advertisement interval %s is negative", fifo, advertInterval)
	}
	w := &Watch{path: fifo, advertInterval: cmp.Or(advertInterval, time.Second), onChange: onChange, host: localHost{}, states: map[string]State{}}
	for _, name := range instances {
		i := &instance{name: name, reason: "the notify FIFO has not been read yet"}
		w.instances = append(w.instances, i)
		w.states[name] = w.stateOf(i, "")
	}
	return w, nil
}

// Run watches until ctx ends. After that nothing is proven.
func (w *Watch) Run(ctx context.Context) {
	for ctx.Err() == nil {
		w.checkAll()
		if w.fifo != nil && !w.keepalived.absent {
			w.fifo.waitForLines(checkInterval)
			continue
		}
		_ = wake.Sleep(ctx, checkInterval)
	}
	w.closeFIFO("the notify FIFO is not watched any more")
	w.publishStates("")
}

// State returns what is known now. Nothing is proven if Run was not able to check for too long, as in a frozen process.
func (w *Watch) State(instance string) State {
	w.mu.Lock()
	defer w.mu.Unlock()
	s, ok := w.states[instance]
	switch {
	case !ok:
		return State{Instance: instance, Reason: "nobody watches this instance"}
	case s.Proven && w.host.now()-w.lastCheck > w.maxSilence():
		s.Proven, s.Reason = false, "the notify FIFO has not been read for too long: this process was held up"
	}
	return s
}

// maxSilence is how long a MASTER may be silent. Its backups take over after a little more than three intervals.
func (w *Watch) maxSilence() time.Duration { return w.advertInterval * 5 / 2 }

func (w *Watch) checkAll() {
	now := w.host.now()
	w.mu.Lock()
	previous := w.lastCheck
	w.lastCheck = now
	w.mu.Unlock()
	if previous > 0 && now-previous > w.maxSilence() {
		w.keepalived.distrustUntil(now + w.advertInterval) // it was probably held up, too
	}
	w.readFIFO(now)
	doubt := ""
	if w.fifo != nil {
		doubt = w.checkKeepalived(now)
	}
	if w.keepalived.pid != 0 {
		w.queryMissingStates(now)
	}
	w.publishStates(doubt)
}

func (w *Watch) readFIFO(now time.Duration) {
	if w.fifo == nil {
		f, err := openFIFO(w.path)
		if err != nil {
			w.loseReports(err.Error())
			return
		}
		w.fifo, w.keepalived, w.nextQuery = f, keepalived{trustedFrom: w.keepalived.trustedFrom}, now+firstQueryDelay
	}
	var answer map[string]report
	if w.readAnswer != nil {
		answer = w.readAnswer() // before the FIFO, because its lines are newer
	}
	lines, err := w.fifo.readLines()
	for _, line := range lines {
		w.applyLine(line)
	}
	current, statErr := identifyFile(w.path)
	replaced := statErr != nil || current != w.fifo.id
	switch {
	case errors.Is(err, errNoWriter) && w.keepalived.pid == 0 && !replaced:
		w.keepalived.absent = true // it may start later
		w.loseReports(err.Error())
		return
	case errors.Is(err, errLinesLost):
		w.loseReports(err.Error())
	case err != nil:
		w.closeFIFO(err.Error())
		return
	case replaced:
		w.closeFIFO(fmt.Sprintf("%s is not the FIFO any more that keepalived has opened: reload keepalived", w.path))
		return
	}
	w.keepalived.absent = false
	if answer != nil && w.readAnswer != nil { // nothing was lost meanwhile
		w.readAnswer = nil
		w.applyAnswer(answer)
	}
}

func (w *Watch) applyLine(line string) {
	r, err := parseReport(line)
	if err != nil { // it may have been about any instance
		w.loseReports("the notify FIFO holds what keepalived does not write: " + err.Error())
		return
	}
	for _, i := range w.instances {
		if i.name == r.name && !r.isGroup {
			i.applyReport(r, time.Now(), w.host.now())
		}
	}
}

// applyAnswer completes the instances for which no report has arrived since keepalived was asked.
func (w *Watch) applyAnswer(answer map[string]report) {
	for _, i := range w.instances {
		if i.word != Unknown {
			continue
		}
		if r, ok := answer[i.name]; ok {
			i.applyReport(r, time.Now(), w.host.now())
		} else {
			i.loseReport("keepalived has no vrrp_instance "+i.name, time.Now())
		}
	}
}

func (w *Watch) queryMissingStates(now time.Duration) {
	isMissing := func(i *instance) bool { return i.word == Unknown }
	if now < w.nextQuery || !slices.ContainsFunc(w.instances, isMissing) {
		return
	}
	w.nextQuery, w.queryError = now+searchInterval, ""
	readAnswer, err := w.host.queryStates(w.keepalived.process, w.path)
	if err != nil {
		w.queryError = "; " + err.Error()
		return
	}
	w.readAnswer = readAnswer
}

func (w *Watch) closeFIFO(reason string) {
	if w.fifo != nil {
		w.fifo.close()
		w.fifo = nil
	}
	w.keepalived = keepalived{trustedFrom: w.keepalived.trustedFrom}
	w.loseReports(reason)
}

// loseReports makes all reports count no more, and also an answer that was requested before.
func (w *Watch) loseReports(reason string) {
	w.readAnswer, w.queryError = nil, ""
	for _, i := range w.instances {
		i.loseReport(reason, time.Now())
	}
}

// publishStates updates what State returns. doubt is why keepalived may not be MASTER although it said so.
func (w *Watch) publishStates(doubt string) {
	var changed []State
	w.mu.Lock()
	for _, i := range w.instances {
		previous, s := w.states[i.name], w.stateOf(i, doubt)
		s.Sequence = previous.Sequence
		if i.hasNews || s != previous {
			i.hasNews = false
			s.Sequence++
			w.states[i.name] = s
			changed = append(changed, s)
		}
	}
	w.mu.Unlock()
	if w.onChange != nil {
		for _, s := range changed {
			w.onChange(s)
		}
	}
}

func (w *Watch) stateOf(i *instance, doubt string) State {
	s := State{Instance: i.name, Word: i.word, Priority: i.priority, Since: i.since}
	switch {
	case i.word == Unknown:
		s.Reason = i.reason + w.queryError
	case i.word != Master:
		s.Reason = "keepalived says " + string(i.word)
	case doubt != "":
		s.Reason = doubt
	case w.lastCheck-i.changed < takeoverDelay:
		s.Reason = "it has just become MASTER: the one before it may not have withdrawn yet"
	default:
		s.Proven = true
	}
	return s
}
