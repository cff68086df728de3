package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tasuki-io/tasuki/internal/reference"
)

// asProgram is the variable that makes the test binary run as tasuki.
const asProgram = "TASUKI_TEST_AS_PROGRAM"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		main()
	}
	debug.SetGCPercent(400)      // a plan makes much garbage and keeps little
	_ = os.Setenv("GOGC", "400") // or the first test with a cluster would change that
	time.Local = time.UTC        // tables show local time
	os.Exit(m.Run())
}

// scriptExits is the command "exits CODE ARGUMENTS" of a script: it runs tasuki and checks the exit code. The file after -f
// is one of the script, and - is stdin.yaml.
func scriptExits(ts *testscript.TestScript, _ bool, args []string) {
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	line := slices.Clone(args[1:])
	stdin := strings.NewReader("")
	for i, a := range line {
		if a == "-" {
			stdin = strings.NewReader(ts.ReadFile("stdin.yaml"))
		} else if i > 0 && (line[i-1] == "-f" || line[i-1] == "--policy") {
			line[i] = ts.MkAbs(a)
		}
	}
	var out, errs bytes.Buffer
	got := run(context.Background(), line, stdin, &out, &errs)
	fmt.Fprint(ts.Stdout(), out.String())
	fmt.Fprint(ts.Stderr(), errs.String())
	if got != want {
		ts.Fatalf("exit code %d, want %d", got, want)
	}
	ts.Check(reference.CheckAnswer(newRootCommand(io.Discard, io.Discard), args[1:], out.String()))
}
