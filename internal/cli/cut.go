package cli

import (
	"slices"
	"sort"
	"strings"
)

// Cut is one way to make a table narrower.
type Cut struct {
	heading string
	least   int // 0 drops the column
}

// Drop leaves out the column with this heading.
func Drop(heading string) Cut { return Cut{heading: heading} }

// Shorten takes letters out of the middle of the names in a column, as far as that is needed. They keep the least length.
func Shorten(heading string, least int) Cut { return Cut{heading, least} }

// grid is the cells of a table. The first row has the headings.
type grid [][]string

func (g grid) String() string {
	var text strings.Builder
	for _, row := range g {
		text.WriteString(strings.Join(row, "\t") + "\n")
	}
	return text.String()
}

// cutToFit makes the first of the cuts, and then takes back each one that a later cut has made needless.
func cutToFit(rows string, width int, cuts []Cut) string {
	fits := func(cuts []Cut) bool { return fitsInColumns(withCuts(rows, cuts), width) }
	var made []Cut
	for len(made) < len(cuts) && !fits(made) {
		made = append(made, cuts[len(made)])
	}
	for i, cut := range slices.Backward(made) {
		without := slices.Delete(slices.Clone(made), i, i+1)
		if fits(without) {
			made = without
		} else if cut.least > 0 {
			spare := sort.Search(width, func(n int) bool { return !fits(append(without, Shorten(cut.heading, cut.least+n+1))) })
			made[i].least += spare
		}
	}
	return withCuts(rows, made)
}

func withCuts(rows string, cuts []Cut) string {
	var g grid
	for line := range strings.SplitSeq(strings.TrimSuffix(rows, "\n"), "\n") {
		g = append(g, strings.Split(line, "\t"))
	}
	for _, cut := range slices.SortedFunc(slices.Values(cuts), func(a, b Cut) int { return a.least - b.least }) { // so no name is cut twice
		column := slices.IndexFunc(g[0], func(heading string) bool { return strings.TrimSpace(heading) == cut.heading })
		if column < 0 {
			continue
		}
		if cut.least == 0 {
			g.drop(column)
		} else {
			g.shorten(column, cut.least)
		}
	}
	return g.String()
}

func (g grid) drop(column int) {
	for i, row := range g {
		if column < len(row) {
			g[i] = slices.Delete(row, column, column+1)
		}
	}
}

func (g grid) shorten(column, most int) {
	rows := slices.DeleteFunc(slices.Clone(g[1:]), func(row []string) bool { return len(row) <= column })
	var names []string
	for _, row := range rows {
		names = append(names, strings.Fields(row[column])...)
	}
	tail := bestTail(names, most)
	for _, row := range rows {
		words := strings.Split(row[column], " ")
		for i, word := range words {
			words[i] = elide(word, most, tail)
		}
		row[column] = strings.Join(words, " ")
	}
}

// bestTail returns how many letters to keep of the end of each name, so that as many names as possible still differ.
func bestTail(names []string, most int) (best int) {
	mostDifferent := 0
	for step := range most {
		tail, different := (most/2+step)%most, map[string]bool{}
		for _, name := range names {
			different[elide(name, most, tail)] = true
		}
		if len(different) > mostDifferent {
			best, mostDifferent = tail, len(different)
		}
	}
	return best
}

func elide(name string, most, tail int) string {
	if length(name) <= most {
		return name
	}
	letters := []rune(name)
	return string(letters[:most-tail-1]) + "\u2026" + string(letters[len(letters)-tail:])
}
