package sqlite

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/tasuki-io/tasuki/internal/addresses/sqlitefile"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// a damaged file is refused.
func TestRefuseDamagedFile(t *testing.T) {
	replace := func(old, new string) func([]byte) []byte {
		return func(b []byte) []byte { return bytes.ReplaceAll(b, []byte(old), []byte(new)) }
	}
	const remedy = "they take every epoch up above what their journals know"
	for name, c := range map[string]struct {
		harm   func([]byte) []byte
		want   error
		remedy string
	}{
		"truncated":     {func(b []byte) []byte { return b[:len(b)/2] }, sqlitefile.ErrDamaged, remedy},
		"empty":         {func([]byte) []byte { return nil }, sqlitefile.ErrDamaged, remedy},
		"a lower epoch": {replace("placement:g\x01\x90b", "placement:g\x00\x03b"), sqlitefile.ErrDamaged, remedy},
		"another site":  {replace("n1tokyo", "n1osaka"), sqlitefile.ErrDamaged, remedy},
		"a journal":     {replace("tskC", "tskJ"), sqlitefile.ErrForeign, "give the agent another path"},
	} {
		path := copyVersion1File(t, c.harm)
		if _, err := Open(path); !errors.Is(err, c.want) || !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), c.remedy) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// expectNoLowerEpoch fails if a damaged file is accepted and has lost an epoch.
func expectNoLowerEpoch(t *testing.T, harm func([]byte) []byte) {
	t.Helper()
	s, err := Open(copyVersion1File(t, harm))
	if err != nil {
		return
	}
	defer func() { _ = s.Close() }()
	got, err := s.ReadState(t.Context())
	if err != nil {
		return
	}
	if got.Claims[testKey].Epoch < 400 || len(got.Homes) != 1 {
		t.Errorf("the state was %+v, and is %+v", filledState, got)
	}
	for _, home := range got.Homes {
		if home.Epoch < 1 {
			t.Errorf("a home has epoch %d", home.Epoch)
		}
	}
}

func TestNoDamagedByteLowersAnEpoch(t *testing.T) {
	tier.Declare(t, tier.CI)
	content, err := os.ReadFile(version1File)
	must(t, err)
	for i := range content {
		if content[i] == 0 {
			continue // mostly unused space
		}
		expectNoLowerEpoch(t, func(b []byte) []byte { b[i] ^= 0xff; return b })
		if t.Failed() {
			t.Fatalf("with another byte at %d", i)
		}
	}
}

// FuzzOpen overwrites some bytes of a file, or truncates it.
func FuzzOpen(f *testing.F) {
	content, err := os.ReadFile(version1File)
	must(f, err)
	for _, at := range []uint32{0, 16, 18, 24, 28, 60, 68, 96, 100, 105, 4096, 4100, 8191} {
		f.Add(at, []byte{0xff}, uint32(len(content)))
	}
	f.Add(uint32(0), []byte{}, uint32(4096))
	f.Add(uint32(0), []byte{}, uint32(0))
	f.Fuzz(func(t *testing.T, at uint32, bytes []byte, size uint32) {
		expectNoLowerEpoch(t, func(b []byte) []byte {
			b = slices.Clone(b[:min(int(size), len(b))])
			if int(at) < len(b) {
				copy(b[at:], bytes)
			}
			return b
		})
	})
}
