package vpc

import (
	"bufio"
	"cmp"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/test/fakes"
)

var failoverRounds = flag.Int("failover.rounds", 1, "how often BenchmarkFailover plays each event; from 9 on, it fails if tasuki misses a limit")

// roundsTogether is how many rounds run at the same time, unless a gap has a limit: so many clients would slow each other down.
const roundsTogether = 3

// contender is a pair of hosts with keepalived, or with tasuki and a claims store.
type contender struct {
	name  string
	store string // "" for keepalived
	check string // the times of keepalived's script
}

// The places in contenders.
const (
	bareKeepalived = iota
	calmKeepalived
	firstTasuki
)

var contenders = []contender{
	{name: "keepalived"},
	{name: "keepalived-2sx3", check: "interval 2\n  fall 3\n  rise 3"}, // as in docs/addresses/keepalived.md
	{name: "etcd", store: "etcd"},
	{name: "s3", store: "s3"},
}

// event is a row of the comparison. It has either a fault that stays, and then the gap counts, or one that passes, and then the moves do.
type event struct {
	name   string
	spec   string // of the pool, if it is not service
	stays  func(*rig, contender)
	passes func(*rig)
	before func(*rig) // what has happened before the fault that stays

	limit float64 // for the gap of tasuki, divided by that of the rival; zero if there is none
	rival int

	blocksProbes bool
	isSlow       bool // the cloud needs slowMove
	isLong       bool // it gets roundsTogether rounds at most
}

const slowMove = 30 * time.Second

func stopService(r *rig, _ contender) { r.hostWithAddress().StopService() }
func cutPower(r *rig, _ contender)    { r.a.Die() }

var events = []event{
	{name: "shutdown", limit: 0.3, rival: bareKeepalived, stays: func(r *rig, c contender) {
		if c.store != "" {
			r.shutDown(r.a)
			return
		}
		r.a.Agent.Stop()
		r.a.Die()
	}},
	{name: "service", limit: 0.8, rival: calmKeepalived, stays: stopService},
	{name: "host", limit: 1, rival: bareKeepalived, stays: cutPower},
	{name: "host-without-probes", stays: cutPower, blocksProbes: true},
	{name: "slow-service", rival: calmKeepalived, stays: stopService, isSlow: true, isLong: true},
	{name: "dead-after-restarts", limit: 1, rival: calmKeepalived, before: restartInTurns, stays: stopService, isLong: true},
	{name: "five-switchovers", spec: database, limit: 1, rival: calmKeepalived, before: makeReplica, stays: func(r *rig, _ contender) { r.switchOver(5) }, isLong: true},

	{name: "restart", passes: func(r *rig) { r.restartService(r.a, 2*time.Second) }},
	{name: "shared-failure", passes: func(r *rig) { r.failBackend(2 * time.Second) }},
	{name: "pause", passes: func(r *rig) { r.pause(r.a, 2*time.Second) }},
	{name: "overload", isLong: true, passes: func(r *rig) {
		r.overloaded.Store(true)
		time.Sleep(2 * time.Minute)
		r.overloaded.Store(false)
	}},
	{name: "slow-pause", isSlow: true, isLong: true, passes: func(r *rig) { r.pause(r.a, 5*time.Second) }},
}

// BenchmarkFailover compares tasuki and keepalived: how long clients wait after a fault that stays, and how often a fault that passes moves the address.
func BenchmarkFailover(b *testing.B) {
	if _, err := exec.LookPath("keepalived"); err != nil {
		b.Skip("needs keepalived")
	}
	for _, e := range events {
		b.Run(e.name, func(b *testing.B) {
			switch results := e.playRounds(b); {
			case b.Failed():
			case e.stays != nil:
				e.reportGaps(b, results)
			default:
				reportMoves(b, results)
			}
			b.ReportMetric(0, "ns/op")
		})
	}
	b.Run("requests", func(b *testing.B) {
		r, d := newRig(b, "s3", 2, nil), time.Duration(min(*failoverRounds, roundsTogether))*10*time.Second
		r.begin(service + pair)
		gets, puts, _ := r.store.counts()
		time.Sleep(d)
		laterGets, laterPuts, _ := r.store.counts()
		b.ReportMetric(float64(laterGets-gets)/d.Seconds()/2, "GET/s/host")
		b.ReportMetric(float64(laterPuts-puts)/d.Seconds()/2, "PUT/s/host")
		b.ReportMetric(0, "ns/op")
	})
}

// outcome is what one round has shown.
type outcome struct {
	gap   time.Duration
	moves int
}

// playRounds returns the outcomes of each contender.
func (e event) playRounds(b *testing.B) [][]outcome {
	rounds, together := *failoverRounds, roundsTogether
	if e.limit > 0 {
		together = 1
	}
	if e.isLong {
		rounds = min(rounds, roundsTogether)
	}
	results := make([][]outcome, len(contenders))
	for i := range results {
		results[i] = make([]outcome, rounds)
	}
	for first := 0; first < rounds; first += together {
		var starting, playing sync.WaitGroup
		var rigs []*pairRig
		starting.Add(1)
		for round := first; round < min(first+together, rounds); round++ {
			for i, c := range contenders {
				r, slowDown := e.newRig(b, c)
				rigs = append(rigs, r)
				starting.Add(1)
				playing.Go(func() {
					func() {
						defer starting.Done()
						r.startContender(c, cmp.Or(e.spec, service))
					}()
					starting.Wait() // the start of another pair would take the processors
					slowDown()
					if e.before != nil {
						e.before(r.rig)
					}
					// The timers of both programs repeat every two seconds. The rounds cover that time evenly.
					period := 2 * time.Second
					time.Sleep(period - time.Since(r.started)%period + period*time.Duration(round)/time.Duration(rounds))
					results[i][round] = e.play(r, c)
				})
			}
		}
		starting.Done()
		if playing.Wait(); b.Failed() {
			break // the cleanup prints the logs
		}
		for _, r := range rigs {
			r.Close()
			r.Hosts = nil // their logs are gone
		}
	}
	return results
}

// newRig returns the hosts of a contender, and a function that makes the cloud as slow as the event wants it.
func (e event) newRig(b *testing.B, c contender) (r *pairRig, slowDown func()) {
	r = &pairRig{}
	slowDown = func() {}
	switch {
	case e.isSlow && c.store != "":
		arm := fakes.StartARM(b)
		r.rig, slowDown = newRig(b, c.store, 2, ARM{arm}), func() { arm.SetWriteTime(slowMove / 2) } // a move has two writes
	case e.isSlow:
		r.rig, slowDown = newRig(b, c.store, 2, nil), func() { r.moveTime.Store(int64(slowMove)) }
	default:
		r.rig = newRig(b, c.store, 2, nil)
	}
	if e.blocksProbes {
		r.closeProbePort("blackhole")
	}
	return r, slowDown
}

// pairRig is the rig of a contender.
type pairRig struct {
	*rig
	started  time.Time    // of the program on a
	moveTime atomic.Int64 // a time.Duration: how long the cloud needs to follow keepalived
}

func (r *pairRig) startContender(c contender, spec string) {
	if r.started = time.Now(); c.store != "" {
		r.begin(spec + pair)
		return
	}
	r.startKeepalived(r.a, c.check)
	r.WaitForHolder(r.a)
	r.startKeepalived(r.b, c.check)
	time.Sleep(5 * time.Second)
	r.WaitForHolder(r.a)
}

func (e event) play(r *pairRig, c contender) outcome {
	if e.stays != nil {
		next := r.without(r.hostWithAddress())[0]
		return outcome{gap: r.Watch(func() {
			if e.stays(r.rig, c); e.isSlow {
				time.Sleep(slowMove) // WaitForHolder gives up after a minute
			}
			r.WaitForHolder(next)
		}).LongestGap}
	}
	return outcome{moves: r.countMoves(func() {
		e.passes(r.rig)
		if time.Sleep(6 * time.Second); e.isSlow {
			time.Sleep(slowMove)
		}
	})}
}

func (e event) reportGaps(b *testing.B, results [][]outcome) {
	longest := make([]float64, len(contenders))
	for i, c := range contenders {
		var gaps []float64
		for _, o := range results[i] {
			gaps = append(gaps, o.gap.Seconds())
		}
		slices.Sort(gaps)
		longest[i] = slices.Max(gaps)
		b.Logf("%-16s %.2f to %.2f s, median %.2f", c.name, gaps[0], longest[i], gaps[len(gaps)/2])
		if i < firstTasuki {
			continue
		}
		ratio, rival := longest[i]/longest[e.rival], contenders[e.rival].name
		if b.ReportMetric(ratio, c.name+"/"+rival); e.limit > 0 && ratio > e.limit && *failoverRounds >= 9 {
			b.Errorf("the gap with %s is %.2f times that of %s, and may be %.1f times", c.name, ratio, rival, e.limit)
		}
	}
}

func reportMoves(b *testing.B, results [][]outcome) {
	moves := make([]int, len(contenders))
	for i, c := range contenders {
		for _, o := range results[i] {
			moves[i] += o.moves
		}
		b.Logf("%-16s %d moves in %d rounds", c.name, moves[i], len(results[i]))
		if i < firstTasuki {
			continue
		}
		if calmer := slices.Min(moves[:firstTasuki]); moves[i] > calmer && *failoverRounds >= 9 {
			b.Errorf("the address has moved %d times with %s, and %d times with the calmer keepalived", moves[i], c.name, calmer)
		}
		b.ReportMetric(float64(moves[i]), c.name+"-moves")
	}
}

// askHealth does what "curl -f" does on the keepalived page, with less processor time.
const askHealth = `exec 3<>/dev/tcp/127.0.0.1/8404 && printf 'GET /health HTTP/1.0\r\n\r\n' >&3 && read -r _ status _ <&3 && [ "$status" = 200 ]
`

// startKeepalived sets no priority, and no time but those of the check. The cloud follows a new MASTER without the script that a user
// would need.
func (r *pairRig) startKeepalived(h *Host, checkTimes string) {
	instance := fmt.Sprintf(`vrrp_instance web {
  interface eth0
  virtual_router_id 50
  unicast_peer {
    %s
  }
  virtual_ipaddress {
    10.0.1.50/32
  }
  track_script {
    service
  }
}
`, r.without(h)[0].primary)
	r.runKeepalived(h, askHealth, checkTimes, instance, func(string) {
		time.AfterFunc(time.Duration(r.moveTime.Load()), func() { r.ec2.PlaceAddress(h.NIC, Address) })
	})
}

// runKeepalived starts keepalived with some instances, which can track the script "service". onMaster gets each notice of a new MASTER.
func (r *rig) runKeepalived(h *Host, script, checkTimes, instances string, onMaster func(line string)) {
	base := filepath.Join(r.dir, "keepalived-"+h.id)
	r.must(syscall.Mkfifo(base+".fifo", 0o600))
	fifo, err := os.OpenFile(base+".fifo", os.O_RDWR, 0)
	r.must(err)
	r.stop = append(r.stop, func() { fifo.Close() })
	go func() {
		for lines := bufio.NewScanner(fifo); lines.Scan(); {
			if strings.Contains(lines.Text(), " MASTER ") {
				onMaster(lines.Text())
			}
		}
	}()
	r.must(os.WriteFile(base+".sh", []byte(script), 0o600))
	r.must(os.WriteFile(base+".conf", fmt.Appendf(nil, `global_defs {
  script_user root
  vrrp_notify_fifo %[1]s.fifo
}
vrrp_script service {
  script "/bin/bash %[1]s.sh"
  %[2]s
}
%[3]s`, base, checkTimes, instances), 0o600))
	r.startIn(h, "keepalived", "--dont-fork", "--log-console", "--no-syslog", "--vrrp", "-f", base+".conf", "-p", base+".pid", "-r", base+"-vrrp.pid")
}
