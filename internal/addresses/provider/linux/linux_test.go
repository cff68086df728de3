package linux

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

var (
	four  = netip.MustParseAddr("192.0.2.100")
	other = netip.MustParseAddr("192.0.2.101")
	six   = netip.MustParseAddr("2001:db8::100")
)

// newNamespace runs the test in a network namespace of its own. The other end of the interface lan0 is peer0, and the addresses are
// reached over wan0.
func newNamespace(t *testing.T) {
	t.Helper()
	tier.Declare(t, tier.CI)
	if os.Geteuid() != 0 {
		t.Skip("it needs root, for a network namespace")
	}
	runtime.LockOSThread() // and never unlocked: the thread ends with the test, and its namespace with it
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Skipf("this machine gives no network namespace: %v", err)
	}
	for _, c := range []string{
		"link set lo up",
		"link add lan0 type veth peer name peer0", "link set lan0 up", "link set peer0 up",
		"link add wan0 type veth peer name wan1", "link set wan0 up", "link set wan1 up",
		"addr add 192.0.2.1/24 dev lan0", "addr add 10.0.0.1/24 dev wan0",
		"-6 addr add 2001:db8::1/64 dev lan0 nodad", "-6 addr add 2001:db8:1::1/64 dev wan0 nodad",
		"-6 addr add fe80::1/64 dev lan0 nodad",
		"route add 192.0.2.100/32 via 10.0.0.2", "route add 192.0.2.101/32 via 10.0.0.2",
		"-6 route add 2001:db8::100/128 via 2001:db8:1::2",
	} {
		ip(t, strings.Fields(c)...)
	}
	write(t, "/proc/sys/net/ipv4/conf/all/forwarding", "0") // of the namespace that this one was made from
	write(t, "/proc/sys/net/ipv6/conf/all/forwarding", "0")
}

func ip(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.Command("ip", args...).CombinedOutput()
	if err != nil {
		t.Fatalf("ip %s: %v: %s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

func write(t *testing.T, path, value string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(value), 0); err != nil {
		t.Fatal(err)
	}
}

func want(t *testing.T, r provider.Result, o provider.Outcome, code string) {
	t.Helper()
	if r.Outcome != o || r.Code != code {
		t.Fatalf("it ended with %+v, want it %s, with the code %q", r, o, code)
	}
}

func do(v capture.Verb, a netip.Addr) provider.Result {
	return (host{}).ChangeNIC(context.Background(), provider.Change{ID: "x", Verb: v, NIC: "lan0", Address: a})
}

func TestCaptureAndRelease(t *testing.T) {
	newNamespace(t)
	want(t, do(capture.EnableForwarding, netip.Addr{}), provider.OutcomeDone, "")
	want(t, do(capture.EnableForwarding, netip.Addr{}), provider.OutcomeAlready, "")
	want(t, do(capture.Assign, four), provider.OutcomeDone, "")
	want(t, do(capture.Assign, four), provider.OutcomeAlready, "")

	r := (host{}).ReadNIC(t.Context(), "lan0")
	want(t, r.Result, provider.OutcomeDone, "")
	wanted := &provider.NIC{Primary: netip.MustParseAddr("192.0.2.1"), Addresses: []netip.Addr{four}, Forwards: true}
	if diff := cmp.Diff(wanted, r.NIC, cmp.Comparer(func(a, b netip.Addr) bool { return a == b })); diff != "" {
		t.Error(diff)
	}
	want(t, do(capture.DisableForwarding, netip.Addr{}), provider.OutcomeRetry, "StillCaptured")
	want(t, do(capture.Unassign, four), provider.OutcomeDone, "")
	want(t, do(capture.Unassign, four), provider.OutcomeAlready, "")
	want(t, do(capture.DisableForwarding, netip.Addr{}), provider.OutcomeDone, "")
	want(t, do(capture.DisableForwarding, netip.Addr{}), provider.OutcomeAlready, "")
	if left := ip(t, "neigh", "show", "proxy"); left != "" {
		t.Errorf("there is %s left", left)
	}
}

func TestSilentAssignAnnouncesNothing(t *testing.T) {
	newNamespace(t)
	want(t, do(capture.EnableForwarding, netip.Addr{}), provider.OutcomeDone, "")
	frames := listenAtPeer(t)
	want(t, (host{}).ChangeNIC(t.Context(), provider.Change{ID: "x", Verb: capture.Assign, NIC: "lan0", Address: four, Silent: true}), provider.OutcomeDone, "")
	want(t, do(capture.Assign, four), provider.OutcomeAlready, "")
	lan, err := net.InterfaceByName("lan0")
	if err != nil {
		t.Fatal(err)
	}
	heard := 0
	for f := frames(); f != nil; f = frames() {
		if bytes.Equal(f, arpAnnouncement(lan.HardwareAddr, four)) {
			heard++
		}
	}
	if heard != announcements {
		t.Errorf("%d announcements were heard, want the %d of the second assign", heard, announcements)
	}
}

// listenAtPeer returns a function that returns the next frame at the other end of lan0, or nil if there is none for a while.
func listenAtPeer(t *testing.T) func() []byte {
	t.Helper()
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW, 0x0300) // ETH_P_ALL
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unix.Close(fd) })
	peer, err := net.InterfaceByName("peer0")
	if err != nil {
		t.Fatal(err)
	}
	if err := unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: 0x0300, Ifindex: peer.Index}); err != nil {
		t.Fatal(err)
	}
	if err := unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &unix.Timeval{Sec: 1}); err != nil {
		t.Fatal(err)
	}
	return func() []byte {
		frame := make([]byte, 2048)
		n, _, err := unix.Recvfrom(fd, frame, 0)
		if err != nil {
			return nil
		}
		return frame[:n]
	}
}

func TestCaptureIPv6(t *testing.T) {
	newNamespace(t)
	write(t, "/proc/sys/net/ipv6/conf/lan0/accept_ra", "1")
	want(t, do(capture.EnableForwarding, netip.Addr{}), provider.OutcomeDone, "")
	r := do(capture.Assign, six)
	want(t, r, provider.OutcomeRetry, "ForwardingOff")
	if !strings.Contains(r.Message, "accept_ra") {
		t.Errorf("the message does not say why: %s", r.Message)
	}
	write(t, "/proc/sys/net/ipv6/conf/lan0/accept_ra", "2")
	want(t, do(capture.EnableForwarding, netip.Addr{}), provider.OutcomeAlready, "") // it forwarded IPv4
	want(t, do(capture.Assign, six), provider.OutcomeRetry, "ForwardingOff")
	write(t, "/proc/sys/net/ipv6/conf/all/forwarding", "1")
	want(t, do(capture.Assign, six), provider.OutcomeDone, "")
	p, err := findInterface("lan0")
	if err != nil {
		t.Fatal(err)
	}
	if on, err := p.readSwitch("ipv6", "proxy_ndp"); err != nil || !on {
		t.Errorf("proxy_ndp is %v, %v", on, err)
	}
	want(t, do(capture.Unassign, six), provider.OutcomeDone, "")
	if on, err := p.readSwitch("ipv6", "proxy_ndp"); err != nil || on {
		t.Errorf("proxy_ndp is %v, %v, after the last IPv6 entry", on, err)
	}
}

func TestUselessCaptureIsRefused(t *testing.T) {
	newNamespace(t)
	want(t, do(capture.Assign, four), provider.OutcomeRetry, "ForwardingOff")
	want(t, do(capture.EnableForwarding, netip.Addr{}), provider.OutcomeDone, "")
	for a, code := range map[string]string{
		"192.0.2.1":   "AddressIsLocal",
		"192.0.2.200": "NoRoute", // but through lan0 itself
		"203.0.113.1": "NoRoute", // none at all
	} {
		r := do(capture.Assign, netip.MustParseAddr(a))
		if r.Code != code || !strings.Contains(r.Message, a) || !strings.Contains(r.Message, "lan0") {
			t.Errorf("%s ended with %+v, want %s, with names", a, r, code)
		}
	}
	ip(t, "route", "add", "blackhole", "198.51.100.1/32")
	want(t, do(capture.Assign, netip.MustParseAddr("198.51.100.1")), provider.OutcomeRetry, "NoRoute")
	ip(t, "link", "set", "lan0", "down")
	ip(t, "route", "replace", "192.0.2.100/32", "via", "10.0.0.2")
	want(t, do(capture.Assign, four), provider.OutcomeRetry, "LinkDown")
	ip(t, "link", "del", "lan0")
	want(t, do(capture.Assign, four), provider.OutcomeRetry, "NoInterface")
}

func TestDryRunChangesNothing(t *testing.T) {
	newNamespace(t)
	dry := func(v capture.Verb, a netip.Addr) provider.Result {
		return (host{}).ChangeNIC(context.Background(), provider.Change{Verb: v, NIC: "lan0", Address: a, DryRun: true})
	}
	want(t, dry(capture.Assign, four), provider.OutcomeRetry, "ForwardingOff")
	want(t, dry(capture.EnableForwarding, netip.Addr{}), provider.OutcomeDone, "")
	want(t, dry(capture.Assign, four), provider.OutcomeRetry, "ForwardingOff")
	want(t, do(capture.EnableForwarding, netip.Addr{}), provider.OutcomeDone, "")
	want(t, dry(capture.Assign, four), provider.OutcomeDone, "")
	if left := ip(t, "neigh", "show", "proxy"); left != "" {
		t.Errorf("it has placed %s", left)
	}
}

func TestCancelledAssignPlacesNothing(t *testing.T) {
	newNamespace(t)
	want(t, do(capture.EnableForwarding, netip.Addr{}), provider.OutcomeDone, "")
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	want(t, (host{}).ChangeNIC(ctx, provider.Change{ID: "x", Verb: capture.Assign, NIC: "lan0", Address: four}), provider.OutcomeRetry, "TimeOver")
	if left := ip(t, "neigh", "show", "proxy"); left != "" {
		t.Errorf("it has placed %s", left)
	}
}

// only entries that tasuki placed are removed.
func TestForeignEntryStays(t *testing.T) {
	newNamespace(t)
	want(t, do(capture.EnableForwarding, netip.Addr{}), provider.OutcomeDone, "")
	ip(t, "neigh", "add", "proxy", four.String(), "dev", "lan0")
	want(t, do(capture.Assign, four), provider.OutcomePermanent, "ForeignEntry")
	want(t, do(capture.Unassign, four), provider.OutcomeAlready, "")
	want(t, do(capture.Assign, other), provider.OutcomeDone, "")
	write(t, "/proc/sys/net/ipv4/conf/lan0/proxy_arp", "1")
	for range 2 {
		if err := Withdraw("lan0", four, other, six); err != nil {
			t.Fatal(err)
		}
	}
	if left := ip(t, "neigh", "show", "proxy"); !strings.Contains(left, four.String()) || strings.Contains(left, other.String()) {
		t.Errorf("there is %q left, want %s alone", left, four)
	}
	p, err := findInterface("lan0")
	if err != nil {
		t.Fatal(err)
	}
	if on, err := p.readSwitch("ipv4", "proxy_arp"); err != nil || on {
		t.Errorf("proxy_arp is %v, %v", on, err)
	}
	if err := Withdraw("none0", four); err != nil {
		t.Errorf("an interface that is not there: %v", err)
	}
}

func TestWithdrawRemovesOnlyTheGivenAddresses(t *testing.T) {
	newNamespace(t)
	want(t, do(capture.EnableForwarding, netip.Addr{}), provider.OutcomeDone, "")
	want(t, do(capture.Assign, four), provider.OutcomeDone, "")
	want(t, do(capture.Assign, other), provider.OutcomeDone, "")
	if err := Withdraw("lan0", four); err != nil {
		t.Fatal(err)
	}
	if r := (host{}).ReadNIC(t.Context(), "lan0"); !slices.Equal(r.NIC.Addresses, []netip.Addr{other}) {
		t.Errorf("it answers for %v", r.NIC.Addresses)
	}
}

func TestAnnouncementIsHeard(t *testing.T) {
	newNamespace(t)
	frames := listenAtPeer(t)
	lan, err := net.InterfaceByName("lan0")
	if err != nil {
		t.Fatal(err)
	}
	if err := Announce("lan0", four, six); err != nil {
		t.Fatal(err)
	}
	arp, na := false, false
	for !arp || !na {
		f := frames()
		if f == nil {
			t.Fatalf("ARP was heard: %t, neighbour discovery: %t", arp, na)
		}
		arp = arp || bytes.Equal(f, arpAnnouncement(lan.HardwareAddr, four))
		// An advertisement to all nodes, which overrides, of our MAC.
		na = na || len(f) == 86 && f[54] == 136 && f[58] == 0xa0 && bytes.Equal(f[62:78], six.AsSlice()) && bytes.Equal(f[80:86], lan.HardwareAddr)
	}
}

func TestARPAnnouncement(t *testing.T) {
	got := arpAnnouncement(net.HardwareAddr{2, 0, 0, 0, 0, 1}, four)
	wanted := []byte{
		0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 2, 0, 0, 0, 0, 1, 8, 6,
		0, 1, 8, 0, 6, 4, 0, 1, 2, 0, 0, 0, 0, 1, 192, 0, 2, 100, 0, 0, 0, 0, 0, 0, 192, 0, 2, 100,
	}
	if diff := cmp.Diff(wanted, got); diff != "" {
		t.Error(diff)
	}
}

func TestWatchLink(t *testing.T) {
	newNamespace(t)
	ip(t, "link", "set", "peer0", "down")
	ns, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		t.Fatal(err)
	}
	defer ns.Close()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	ups, ended := make(chan struct{}, 10), make(chan error, 1)
	ready := make(chan struct{})
	go func() {
		runtime.LockOSThread()
		if err := unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET); err != nil {
			ended <- err
			return
		}
		close(ready)
		ended <- WatchLink(ctx, "lan0", func() { ups <- struct{}{} })
	}()
	<-ready
	for heard := 0; heard < 2; {
		ip(t, "link", "set", "peer0", "up")
		select {
		case <-ups:
			heard++
		case err := <-ended:
			t.Fatal(err)
		case <-time.After(100 * time.Millisecond): // it did not listen yet
		}
		ip(t, "link", "set", "peer0", "down")
	}
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

func TestMissingPermissionIsExplained(t *testing.T) {
	for _, err := range []error{unix.EPERM, unix.EACCES, unix.EROFS} {
		var f *fault
		if got := kernelError(err, "x"); !errors.As(got, &f) || f.outcome != provider.OutcomePermanent || !strings.Contains(got.Error(), "CAP_NET_ADMIN") {
			t.Errorf("%v becomes %v", err, got)
		}
	}
	if got := kernelError(netlink.ErrDumpInterrupted, "x"); resultOf(false, got).Outcome != provider.OutcomeRetry {
		t.Errorf("it is %v", got)
	}
}

// TestKernelAnswers lets a neighbour resolve the addresses, while proxy_arp is 0.
func TestKernelAnswers(t *testing.T) {
	newNamespace(t)
	lan, err := net.InterfaceByName("lan0")
	if err != nil {
		t.Fatal(err)
	}
	name := "tsk-linux-" + strconv.Itoa(os.Getpid())
	ip(t, "netns", "add", name)
	defer func() { _ = exec.Command("ip", "netns", "del", name).Run() }()
	ip(t, "link", "set", "peer0", "netns", name)
	for _, c := range []string{"link set peer0 up", "addr add 192.0.2.9/24 dev peer0", "-6 addr add 2001:db8::9/64 dev peer0 nodad"} {
		ip(t, append([]string{"-n", name}, strings.Fields(c)...)...)
	}
	write(t, "/proc/sys/net/ipv6/conf/lan0/accept_ra", "2")
	write(t, "/proc/sys/net/ipv6/conf/all/forwarding", "1")
	want(t, do(capture.EnableForwarding, netip.Addr{}), provider.OutcomeAlready, "") // it forwarded IPv6
	for _, a := range []netip.Addr{four, six} {
		want(t, do(capture.Assign, a), provider.OutcomeDone, "")
		// Once asked, the neighbour goes from INCOMPLETE to the MAC, or to FAILED.
		resolves := func() bool {
			ip(t, "-n", name, "neigh", "flush", "all")
			_ = exec.Command("ip", "netns", "exec", name, "bash", "-c", "echo > /dev/udp/"+a.String()+"/9").Run()
			for {
				switch shown := ip(t, "-n", name, "neigh", "show", a.String()); {
				case strings.Contains(shown, lan.HardwareAddr.String()):
					return true
				case strings.Contains(shown, "FAILED"):
					return false
				}
				time.Sleep(20 * time.Millisecond)
			}
		}
		if !resolves() {
			t.Errorf("nobody answers for %s", a)
		}
		want(t, do(capture.Unassign, a), provider.OutcomeDone, "")
		if resolves() {
			t.Errorf("%s answers for %s still", lan.HardwareAddr, a)
		}
	}
}
