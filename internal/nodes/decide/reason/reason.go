// Package reason has the one table of the words with which tasuki says why a node is not replaced, and of its findings. Code that treats
// some of them alike asks this table. docs/nodes/reference/reasons.md is generated from it.
package reason

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// Code identifies a reason. Codes never change, because people search and alert on them.
type Code string

// Scope says what a reason is about.
type Scope int

const (
	OfPool      Scope = iota + 1 // no rotation starts, whichever node is next
	OfCandidate                  // none starts with the node that is next now
	OfNode                       // one NodeClaim
	OfPods                       // a node that is due, and that only its pods hold up
	OfRotation                   // a rotation under way

	Fatal    // a finding: no rotation can start
	Obstacle // a finding: the policy is sound, but the NodePool lets nothing be replaced
	Warning  // any other finding
)

// Span says how long a reason lasts.
type Span int

const (
	Passes       Span = iota // with time, or when other nodes are done
	UntilChanged             // until somebody changes an object
	ForGood                  // as long as the node exists
)

// Row is what is known about a code.
type Row struct {
	Code        Code
	Scope       Scope
	Lasts       Span
	NeedsPerson bool // the commands point it out
	Explains    Code // for a finding: the reason for which nodes wait because of it

	Meaning, Remedy string // Markdown; links start in docs/nodes, and a bare #anchor is on the generated page
	Progress        string // what a healthy rotation does while it waits for this
}

var (
	table  []Row
	byCode = map[Code]Row{}
)

func define(r Row) Code {
	table, byCode[r.Code] = append(table, r), r
	return r.Code
}

// Table returns all rows, in the order in which they are defined.
func Table() []Row { return slices.Clone(table) }

// Scope returns what the reason is about, or 0 for a code that only Events have.
func (c Code) Scope() Scope { return byCode[c].Scope }

// Lasts returns how long the reason stays.
func (c Code) Lasts() Span { return byCode[c].Lasts }

// NeedsPerson reports whether somebody should look at it.
func (c Code) NeedsPerson() bool { return byCode[c].NeedsPerson }

// Root returns the reason that a finding explains, or else the code itself.
func (c Code) Root() Code { return cmp.Or(byCode[c].Explains, c) }

// IsAdvice reports whether a finding is only about a risk. If it costs a node, the forecast says so.
func (c Code) IsAdvice() bool { return c.Scope() == Warning && !c.NeedsPerson() }

// Progress returns a few words about a rotation that waits for this reason, or "" if that is no normal step.
func (c Code) Progress() string { return byCode[c].Progress }

// Meaning returns the meaning as plain text, or "".
func (c Code) Meaning() string { return plainText(byCode[c].Meaning) }

// Remedy returns the remedy as plain text, with the names in its commands. It is "" if the table has none.
func (c Code) Remedy(nodePool, nodeClaim string) string {
	return strings.NewReplacer("NODEPOOL", nodePool, "NODE", nodeClaim).Replace(plainText(byCode[c].Remedy))
}

// page explains each code under an anchor of its name.
const page = "docs/nodes/reference/reasons.md"

// Link returns the place in the manual that explains the code.
func (c Code) Link() string { return page + "#" + strings.ToLower(string(c)) }

var link = regexp.MustCompile(`\[([^\]]+)\]\(([^)]+)\)`)

func plainText(markdown string) string {
	return strings.NewReplacer("`", "", "docs/nodes/#", page+"#").Replace(link.ReplaceAllString(markdown, "$1 (docs/nodes/$2)"))
}
