package cli

import (
	"io"
	"regexp"
	"strings"
	"text/tabwriter"
)

// Table aligns columns that end with tabs. It writes nothing before Flush, and then everything at once. If a Screen is too narrow for the
// rows below a heading in capitals, it makes its cuts until they fit. Only if those are not enough, each row becomes a paragraph.
type Table struct {
	*strings.Builder
	out  io.Writer
	cuts []Cut
}

// NewTable returns an empty table. Give the cut first that loses the least.
func NewTable(out io.Writer, cuts ...Cut) Table { return Table{&strings.Builder{}, out, cuts} }

// Flush writes the rows since the last call.
func (t Table) Flush() error {
	text := t.String()
	t.Reset()
	if s, ok := t.out.(*Screen); ok && s.Width > 0 {
		text = rowsWithHeading.ReplaceAllStringFunc(text, func(rows string) string {
			narrow := cutToFit(rows, s.Width, t.cuts)
			if fitsInColumns(narrow, s.Width) {
				return narrow
			}
			return asParagraphs(rows)
		})
	}
	_, err := io.WriteString(t.out, align(text))
	return err
}

var rowsWithHeading = regexp.MustCompile(`(?m)^[A-Z ]+(\t[A-Z ]+)+\n(.*\t.*\n)+`)

func align(rows string) string {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	_, _ = io.WriteString(w, rows) // a Builder does not fail
	_ = w.Flush()
	return text.String()
}

func fitsInColumns(rows string, width int) bool {
	for line := range strings.SplitSeq(align(rows), "\n") {
		line = strings.TrimRight(line, " ")
		if _, folds := foldLastCell(line, width); length(line) > width && !folds {
			return false
		}
	}
	return true
}

// asParagraphs names each cell after its heading, and leaves out the empty ones.
func asParagraphs(rows string) string {
	lines := strings.Split(strings.TrimSuffix(rows, "\n"), "\n")
	headings := strings.Split(strings.ToLower(lines[0]), "\t")
	var text strings.Builder
	for _, row := range lines[1:] {
		var cells []string
		for i, cell := range strings.Split(row, "\t") {
			cell = strings.TrimSpace(cell)
			if cell != "" && cell != "-" {
				cells = append(cells, strings.TrimSpace(headings[min(i, len(headings)-1)])+": "+cell)
			}
		}
		indent := row[:len(row)-len(strings.TrimLeft(row, " "))]
		text.WriteString(indent + strings.Join(cells, "; ") + "\n")
	}
	return text.String()
}
