package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/control"
	"github.com/tasuki-io/tasuki/internal/cli"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

//
func TestFirstStatusWithoutTheStore(t *testing.T) {
	tier.Declare(t, tier.CI) // waits for a store that does not answer
	t.Parallel()
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	t.Cleanup(silent.Close)
	h := newHost(t)
	h.configureStore(fmt.Sprintf("s3: {bucket: claims, endpoint: %q}", silent.URL))
	h.run()
	var out strings.Builder
	h.until("the agent answers", func() bool {
		return runCommandLine(t.Context(), []string{"status", "--state", h.path("state")}, &out, io.Discard) == 0
	})
	text := strings.Join(strings.Fields(out.String()), " ")
	for words, want := range map[string]bool{"Agent works": false, "not served": false, "Outage p: unknown": true, "Drained unknown": true} {
		if strings.Contains(text, words) != want {
			t.Errorf("status says %q: %t, want %t:\n%s", words, !want, want, &out)
		}
	}
}

func TestTablesFitTheTerminal(t *testing.T) {
	const holder = "ip-10-0-1-10.ec2.internal"
	for _, address := range []string{"10.0.1.50", "2001:db8:1234:5678:9abc:def0:1234:5678"} {
		action := control.Action{
			Handle: "3fa827c0", Verb: capture.Assign, Address: netip.MustParseAddr(address), State: capture.Failed, Attempts: 3,
			Failure: strings.Repeat("no answer ", 20),
		}
		row := control.AddressStatus{Pool: "web", Address: action.Address, State: control.PhaseHeld, Holder: holder, Pending: []control.Action{action}}
		var out strings.Builder
		err := new(connection).printAnswer(&cli.Screen{Out: &out, Width: 80}, nil, func(w io.Writer) {
			printAgent(w, control.Status{Node: "a", Failure: action.Failure})
			fmt.Fprintln(w)
			printAddresses(w, []control.AddressStatus{row})
			fmt.Fprintln(w)
			printActions(w, row.Pending)
		})
		t.Log("\n" + out.String())
		if err != nil || strings.Count(out.String(), address) != 2 || !strings.Contains(out.String(), holder) {
			t.Errorf("an address or its holder is cut (%v)", err)
		}
		if action.Address.Is4() && !strings.Contains(out.String(), "HOLDER") {
			t.Error("the addresses are no table")
		}
		for line := range strings.SplitSeq(out.String(), "\n") {
			if utf8.RuneCountInString(line) > 80 {
				t.Errorf("this line is too long: %s", line)
			}
		}
	}
}
