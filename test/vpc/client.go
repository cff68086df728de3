package vpc

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"time"
)

// Report is what a client has seen.
type Report struct {
	Requests   int
	Failed     int           // without an answer at the first try
	Lost       int           // without an answer at the second try, too
	LongestGap time.Duration // without a request that was answered at the first try
	FirstLoss  error         // when and why the first request was lost

	// LongestStall is how late the client itself was with a request. The web servers and the router are in its process, so they were late, too.
	LongestStall time.Duration
}

func (r Report) String() string {
	text := fmt.Sprintf("longest gap %d ms; %d of %d requests failed, and %d of them also when they were repeated", r.LongestGap.Milliseconds(), r.Failed, r.Requests, r.Lost)
	if r.LongestStall > requestTimeout/3 {
		text += fmt.Sprintf("; this machine is busy: the client itself stood still for %d ms", r.LongestStall.Milliseconds())
	}
	return text
}

const (
	requestInterval = 20 * time.Millisecond
	requestTimeout  = 300 * time.Millisecond
)

// Watch asks for the address fifty times a second: before and while f runs, and for two more seconds.
func (n *Network) Watch(f func()) (report Report) {
	ctx, stop := context.WithCancel(context.Background())
	defer stop() // also if a test fails in f
	var asking sync.WaitGroup
	var mu sync.Mutex
	answered := []time.Time{time.Now()} // the start and the end count, or a gap that never ends would be none
	asking.Go(func() {
		ticker := time.NewTicker(requestInterval)
		defer ticker.Stop()
		for ctx.Err() == nil {
			next := time.Now().Add(requestInterval)
			asking.Go(func() {
				began := time.Now()
				_, err := n.ask(requestTimeout)
				var again error
				if err != nil {
					_, again = n.ask(requestTimeout)
				}
				mu.Lock()
				defer mu.Unlock()
				report.Requests++
				switch {
				case err == nil:
					answered = append(answered, began)
				case again == nil:
					report.Failed++
				default:
					report.Failed++
					report.Lost++
					if report.FirstLoss == nil {
						report.FirstLoss = fmt.Errorf("at %s: %w; then %w", began.Format(time.StampMilli), err, again)
					}
				}
			})
			<-ticker.C
			report.LongestStall = max(report.LongestStall, time.Since(next))
		}
	})
	time.Sleep(500 * time.Millisecond) // an outage begins after an answer
	f()
	time.Sleep(2 * time.Second)
	end := time.Now()
	stop()
	asking.Wait()
	report.LongestGap = longestGap(append(answered, end))
	return report
}

func longestGap(times []time.Time) (gap time.Duration) {
	for _, t := range times {
		next := time.Duration(-1)
		for _, later := range times {
			if d := later.Sub(t); d > 0 && (next < 0 || d < next) {
				next = d
			}
		}
		gap = max(gap, next)
	}
	return gap
}

// ask sends one request to the address on a new connection, and returns the name of the host that answers.
func (n *Network) ask(timeout time.Duration) (host string, err error) {
	client := &http.Client{Timeout: timeout, Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, network, address string) (conn net.Conn, err error) {
		err = n.tryInNamespace("client", func() (err error) {
			conn, err = (&net.Dialer{Timeout: timeout}).DialContext(ctx, network, address) // the transport does not end it
			return err
		})
		return conn, err
	}}}
	answer, err := client.Get("http://" + n.address.String() + "/")
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	name, err := io.ReadAll(answer.Body)
	return string(name), err
}
