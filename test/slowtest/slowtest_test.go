package slowtest

import (
	"flag"
	"fmt"
	"testing"

	"github.com/tasuki-io/tasuki/internal/test/tier"
)

func TestWhySkipped(t *testing.T) {
	t.Setenv(tier.Variable, "")
	for _, c := range []struct{ variable, run, bench, short, want string }{
		{"", "", "", "false", "needs a lab: name the test with -run, or set TASUKI_SLOW_TESTS=1"},
		{"1", "", "", "false", "<nil>"},
		{"", "TestCases", "", "false", "<nil>"},
		{"", "", "Twins", "false", "<nil>"},
		{"1", "TestCases", "", "true", "needs a lab: run without -short"},
	} {
		t.Setenv(Variable, c.variable)
		setFlag(t, "test.run", c.run)
		setFlag(t, "test.bench", c.bench)
		setFlag(t, "test.short", c.short)
		if got := fmt.Sprint(WhySkipped("a lab")); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func setFlag(t *testing.T, name, value string) {
	f := flag.Lookup(name).Value
	was := f.String()
	t.Cleanup(func() { _ = f.Set(was) })
	if err := f.Set(value); err != nil {
		t.Fatal(err)
	}
}
