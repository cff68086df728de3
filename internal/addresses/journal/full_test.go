package journal

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// A host whose disk is full can still take over addresses, because the journal has reserved space.
func TestTakeoverOnFullDisk(t *testing.T) {
	tier.Declare(t, tier.CI)
	if os.Geteuid() != 0 {
		t.Skip("it needs root, for a file system of its own")
	}
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=20m"); err != nil {
		t.Skipf("this machine mounts no file system: %v", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
	j, err := Open(filepath.Join(dir, "journal.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	for range 2 {
		if err := j.ReserveSpace(); err != nil {
			t.Fatal(err)
		}
	}
	filler, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer filler.Close()
	for size := 1 << 20; size > 0; size /= 2 {
		for err = nil; err == nil; {
			_, err = filler.Write(make([]byte, size))
		}
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
	plan := &capture.Plan{}
	for i := range 1000 {
		plan.NewActions = append(plan.NewActions, capture.Action{
			Token:  capture.Token{Verb: capture.Assign, Key: capture.Key{Pool: "p", Address: netip.AddrFrom4([4]byte{10, 0, byte(i / 256), byte(i)}), Domain: "d"}, Epoch: 2, Holder: "a"},
			Target: capture.Target{Provider: "aws", ProviderRef: "c", NIC: fmt.Sprint("eni-", i/50)}, State: capture.Pending,
		})
	}
	claims := map[capture.Key]capture.Claim{}
	for _, a := range plan.NewActions {
		claims[a.Key] = capture.Claim{Epoch: 2, Holder: "a"}
	}
	failures := 0
	for _, write := range []func() error{
		func() error { return j.NoteClaims(t.Context(), claims) },
		func() error { _, err := j.ApplyPlan(t.Context(), plan, time.Now()); return err },
	} {
		for err := write(); err != nil; err = write() {
			if failures++; failures > 1 {
				t.Fatalf("a write fails although there is space: %v", err)
			}
		}
	}
	if failures == 0 {
		t.Error("the disk was not full")
	}
}
