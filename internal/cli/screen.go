package cli

import (
	"cmp"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/mitchellh/go-wordwrap"
	"golang.org/x/term"
)

// MostColumns is the length of the longest line on a terminal. Longer ones are hard to read.
const MostColumns = 120

// leastColumns is the least room in which a text is folded.
const leastColumns = 20

// Screen writes text for people. Write whole lines to it.
type Screen struct {
	Out    io.Writer
	Width  int                      // at which it folds lines; 0 in a pipe, where it folds none
	Height int                      // of its terminal; 0 if that is not known
	Edit   func(line string) string // comes before that; may be nil

	err error
}

// NewScreen returns a Screen as wide as out. If that is a Screen itself, the new one takes its place.
func NewScreen(out io.Writer) *Screen {
	return &Screen{Out: Unfolded(out), Width: Width(out), Height: Height(out)}
}

// Unfolded undoes NewScreen, for text that programs read.
func Unfolded(out io.Writer) io.Writer {
	if s, ok := out.(*Screen); ok {
		return s.Out
	}
	return out
}

// Width returns how long a line may be, or 0 if the output goes to no terminal.
func Width(out io.Writer) int {
	if s, ok := out.(*Screen); ok {
		return s.Width
	}
	if !IsTerminal(out) {
		return 0
	}
	columns, _, err := term.GetSize(int(Raw(out).(*os.File).Fd()))
	if err != nil || columns == 0 {
		return MostColumns
	}
	return min(max(columns, 2*leastColumns), MostColumns)
}

// usualRows is the height of a terminal that does not tell its size.
const usualRows = 24

// Height returns how many rows a person sees at once, or 0 if the output goes to no terminal.
func Height(out io.Writer) int {
	if s, ok := out.(*Screen); ok {
		return s.Height
	}
	if !IsTerminal(out) {
		return 0
	}
	_, rows, err := term.GetSize(int(Raw(out).(*os.File).Fd()))
	if err != nil || rows == 0 {
		return usualRows
	}
	return rows
}

func (s *Screen) Write(p []byte) (int, error) {
	lines := strings.Split(string(p), "\n")
	for i, line := range lines {
		if s.Edit != nil {
			line = s.Edit(line)
		}
		lines[i] = Fold(line, s.Width)
	}
	if _, err := io.WriteString(s.Out, strings.Join(lines, "\n")); err != nil {
		s.err = err
		return 0, err
	}
	return len(p), nil
}

// Err returns an error if one of the writes has failed.
func (s *Screen) Err() error { return s.err }

// hanging is how much further than its first line the rest of a text is indented.
const hanging = "  "

// continued ends the line of a command that goes on.
const continued = ` \`

// Fold breaks a line that is longer than width, unless that is 0. The last cell of a row stays in its column if there is room.
func Fold(line string, width int) string {
	if width == 0 || length(line) <= width {
		return line
	}
	line = strings.TrimRight(line, " ")
	if folded, fits := foldLastCell(line, width); fits {
		return folded
	}
	text := strings.TrimLeft(line, " ")
	indent := line[:min(len(line)-len(text), width-leastColumns)]
	if strings.HasPrefix(text, "kubectl ") { // a person pastes it into a shell
		return strings.ReplaceAll(hang(indent, text, width-len(continued)), "\n", continued+"\n")
	}
	return hang(indent, padding.ReplaceAllString(text, "  "), width)
}

var (
	cellsBeforeLast = regexp.MustCompile(`^.*\S  +`)
	padding         = regexp.MustCompile(`   +`)
)

// foldLastCell reports false if the line is no row, or its last column is too narrow.
func foldLastCell(line string, width int) (folded string, fits bool) {
	before := cellsBeforeLast.FindString(line)
	cell, room := line[len(before):], width-length(before)-len(hanging)
	if before == "" || room < leastColumns {
		return "", false
	}
	for word := range strings.FieldsSeq(cell) {
		if length(word) > room {
			return "", false
		}
	}
	return hang(before, cell, width), true
}

// hang returns start and text in lines that fit. It cuts only a word that no line can hold.
func hang(start, text string, width int) string {
	indent := strings.Repeat(" ", length(start)) + hanging
	room := width - len(indent)
	var lines []string
	for line := range strings.SplitSeq(wordwrap.WrapString(text, uint(room)), "\n") {
		letters := []rune(line)
		for len(letters) > room {
			end := cmp.Or(slices.Index(letters[:room], '/')+1, room) // between a namespace and a name
			lines, letters = append(lines, string(letters[:end])), letters[end:]
		}
		lines = append(lines, string(letters))
	}
	return start + strings.Join(lines, "\n"+indent)
}

func length(text string) int { return utf8.RuneCountInString(text) }
