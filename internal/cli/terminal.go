package cli

import (
	"io"
	"os"
	"sync"
	"unicode/utf8"

	"golang.org/x/term"

	"github.com/tasuki-io/tasuki/internal/human"
)

// TextOnly returns a writer that escapes control characters, so that text from a file or a server cannot steer the terminal.
func TextOnly(out io.Writer) io.Writer { return &textWriter{out: out} }

type textWriter struct {
	mu      sync.Mutex
	out     io.Writer
	partial string // the first bytes of a character that the next write completes
}

func (w *textWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	text := w.partial + string(p)
	end := max(0, len(text)-utf8.UTFMax)
	for end < len(text) && utf8.FullRuneInString(text[end:]) {
		end++
	}
	w.partial = text[end:]
	if _, err := io.WriteString(w.out, human.Lines(text[:end])); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Raw undoes NewScreen and TextOnly, for the program's own control characters and for formats that have their own escapes.
func Raw(out io.Writer) io.Writer {
	out = Unfolded(out)
	if w, ok := out.(*textWriter); ok {
		return w.out
	}
	return out
}

// IsTerminal reports whether the output goes to a terminal.
func IsTerminal(out io.Writer) bool {
	file, ok := Raw(out).(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}
