package journey

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"
)

var httpClient = &http.Client{Timeout: 3 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

// ask sends a request on a new connection, and returns the answer.
func ask(url string) (string, error) {
	response, err := httpClient.Get(url)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s answers %s", url, response.Status)
	}
	body, err := io.ReadAll(response.Body)
	return strings.TrimSpace(string(body)), err
}

// waitForAnswer returns the first answer of a URL.
func (u user) waitForAnswer(url string) (answer string) {
	u.Helper()
	u.waitUntil(url+" answers", func() bool {
		answer, _ = ask(url)
		return answer != ""
	})
	return answer
}

// traffic is what a client has seen.
type traffic struct {
	requests, failed int
	changes          int           // of the answer
	longestGap       time.Duration // between two answers
	lastError        error
}

func (t traffic) String() string {
	text := fmt.Sprintf("%d of %d requests failed, longest gap %d ms", t.failed, t.requests, t.longestGap.Milliseconds())
	if t.lastError != nil {
		text += ", last error " + t.lastError.Error()
	}
	return text
}

// startClient waits for an answer, and then sends up to twenty requests a second, one after the other.
func (u user) startClient(url string) (stopClient func() traffic) {
	u.Helper()
	var seen traffic
	previous := u.waitForAnswer(url)
	ctx, stop := context.WithCancel(u.Context())
	var asking sync.WaitGroup
	asking.Go(func() {
		for answered := time.Now(); ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
			answer, err := ask(url)
			seen.requests++
			seen.longestGap = max(seen.longestGap, time.Since(answered))
			if err == nil {
				if answer != previous {
					seen.changes++
				}
				answered, previous = time.Now(), answer
			} else {
				seen.failed++
				seen.lastError = fmt.Errorf("at %s: %w", time.Now().Format(time.StampMilli), err)
			}
		}
	})
	return func() traffic {
		time.Sleep(time.Second) // for late effects
		stop()
		asking.Wait()
		return seen
	}
}
