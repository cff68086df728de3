package agent

import (
	"cmp"
	"go/ast"
	"go/token"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tasuki-io/tasuki/internal/reference"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

func TestReferenceOfTheMetrics(t *testing.T) {
	m := newMetrics()
	reference.Keep(t, "addresses/reference/metrics.md", reference.Page("Metrics of tasuki-agent", "internal/addresses/agent/metrics.go")+
		"The [runbook](../runbook.md#metrics-and-alerts) says how to scrape them. The [alerts](alerts.md) use them.\n\n"+
		reference.Metrics(m.actions, m.duration, m.fenced, m.drift, m.success, m.alive, stateCollector(nil)))
}

func TestReferenceOfTheAlerts(t *testing.T) {
	file := strings.TrimPrefix(alerts, "../../../")
	page := reference.Page("Alerts of tasuki-agent", file) +
		"[" + path.Base(file) + "](../../../" + file + ") has these Prometheus rules. They expect the agents under the job name `tasuki-agent`.\n\n" +
		tableHead("alert", "severity", "after", "meaning", "runbook")
	variable := regexp.MustCompile(`\{\{ \$(?:labels\.)?(\w+) \}\}`)
	for _, g := range readAlerts(t).Groups {
		for _, r := range g.Rules {
			meaning := variable.ReplaceAllString(r.Annotations["summary"]+". "+r.Annotations["description"], "`<$1>`")
			_, anchor, _ := strings.Cut(r.Annotations["runbook_url"], "#")
			page += reference.Row("`"+r.Alert+"`", r.Labels["severity"], cmp.Or(r.For, "at once"), meaning,
				"["+strings.ReplaceAll(anchor, "-", " ")+"](../runbook.md#"+anchor+")")
		}
	}
	reference.Keep(t, "addresses/reference/alerts.md", page)
}

// reasonSections are the sections of reasons.md. Each shows the block of constants that contains a name.
var reasonSections = []struct{ title, dir, name string }{
	{"States of an address", "../control", "PhaseHeld"},
	{"Problems that doctor finds", "../control", "NotServed"},
	{"Drift", "../capture", "DriftNoNIC"},
	{"Why a member cannot hold an address", "../capture", "BarHome"},
	{"Why a member is passed over", "../capture", "BarHealth"},
	{"Why the holder changed", "../capture", "CauseFirst"},
	{"States of an action", "../capture", "Pending"},
	{"An action waits", "../capture", "WaitBackoff"},
	{"The policy blocks an action", "../capture", "RuleMode"},
	{"The gate skips an action", "../capture", "OtherEpoch"},
	{"Where the gate was asked", ".", "atImport"},
	{"Results of an attempt", "../provider", "OutcomeDone"},
}

// The comment of a word is a short one on its line, or "Name means that ... Remedy: ...".
func TestReferenceOfTheReasons(t *testing.T) {
	page := reference.Page("Words of tasuki-agent", "the comments of the constants in internal/addresses") +
		"Look up a word of `status`, `explain`, `doctor`, `actions`, the log or the metrics. The [runbook](../runbook.md) has the procedures, and the\n" +
		"[design](../design.md#who-holds-an-address) has the rules that choose a holder.\n"
	for _, section := range reasonSections {
		block := findConstants(t, section.dir, section.name)
		columns := []string{"word", "meaning"}
		var rows [][]string
		for _, spec := range block.Specs {
			constant := spec.(*ast.ValueSpec)
			word, err := unquote(constant.Values[0])
			meaning, remedy, hasRemedy := strings.Cut(describeName(constant.Names[0].Name, cmp.Or(constant.Comment, constant.Doc)), " Remedy: ")
			if err != nil || meaning == "" {
				t.Errorf("%s in %s needs a text as its value, and a comment", constant.Names[0], section.dir)
			}
			if hasRemedy && len(columns) == 2 {
				columns = append(columns, "what to do")
			}
			rows = append(rows, []string{"`" + word + "`", meaning, remedy})
		}
		page += "\n## " + section.title + "\n\n" + formatComment(block.Doc) + "\n\n" + tableHead(columns...)
		for _, row := range rows {
			page += reference.Row(row[:len(columns)]...)
		}
	}
	reference.Keep(t, "addresses/reference/reasons.md", page)
}

// findConstants returns the block of constants that contains a name.
func findConstants(t *testing.T, dir, name string) *ast.GenDecl {
	t.Helper()
	for _, file := range sources(t, dir) {
		for _, decl := range file.Decls {
			block, ok := decl.(*ast.GenDecl)
			if ok && block.Tok == token.CONST && slices.ContainsFunc(block.Specs, func(s ast.Spec) bool { return s.(*ast.ValueSpec).Names[0].Name == name }) {
				return block
			}
		}
	}
	t.Fatalf("%s has no constant %s", dir, name)
	return nil
}

// The comment of a field ends with "Required.", with "Default: ...", or with neither. The tests of package config compare the page with
// the fields and limits that the agent accepts.
func TestReferenceOfTheFields(t *testing.T) {
	tier.RaceAtNight(t)
	page := reference.Page("Fields of the configuration", "the comments of the types that internal/addresses/config reads") +
		"Each object has `apiVersion: mobility.tasuki.io/v1alpha1`, a `kind`, a `metadata.name` and a `spec`. The\n" +
		"[configuration](../configuration.md) says what each kind is for.\n"
	for _, kind := range []struct{ name, dir, spec string }{
		{"MobilityPool", "../capture", "Pool"},
		{"ClaimsStore", "../config", "ClaimsStore"},
		{"CloudProviderProfile", "../provider", "Profile"},
		{"ProviderActionPolicy", "../config", "policy"},
	} {
		page += "\n## " + kind.name + "\n\n" + tableHead("field of `spec`", "meaning", "default") + fieldRows(t, kind.dir, kind.spec, "")
	}
	reference.Keep(t, "addresses/reference/fields.md", page)
}

// fieldRows returns a row for each YAML field of a struct and of the structs in it. It returns "" for other types.
func fieldRows(t *testing.T, dir, typeName, prefix string) (rows string) {
	file, body := findStruct(t, dir, typeName)
	if body == nil {
		return ""
	}
	for _, field := range body.Fields.List {
		if field.Tag == nil {
			continue
		}
		name, _, _ := strings.Cut(reflect.StructTag(strings.Trim(field.Tag.Value, "`")).Get("yaml"), ",")
		if name == "-" {
			continue
		}
		innerDir, innerType, isList := resolveType(file, dir, field.Type)
		innerPrefix := prefix
		if isList {
			innerPrefix += name + "[]."
		} else if name != "" { // otherwise it is inline
			innerPrefix += name + "."
		}
		inner := fieldRows(t, innerDir, innerType, innerPrefix)
		if field.Doc != nil && len(field.Names) > 0 {
			meaning, byDefault, _ := strings.Cut(describeName(field.Names[0].Name, field.Doc), " Default: ")
			if rest, isRequired := strings.CutSuffix(meaning, " Required."); isRequired {
				meaning, byDefault = rest, "required"
			}
			rows += reference.Row("`"+prefix+name+"`", meaning, cmp.Or(strings.TrimSuffix(byDefault, "."), "none"))
		} else if inner == "" {
			t.Errorf("the field %s of %s in %s needs a comment above it", name, typeName, dir)
		}
		rows += inner
	}
	return rows
}

// resolveType returns where the type of a field, or of its entries, is declared. The directory is "" for a type of another module.
func resolveType(file *ast.File, fileDir string, of ast.Expr) (dir, name string, isList bool) {
	switch of := of.(type) {
	case *ast.Ident:
		return fileDir, of.Name, false
	case *ast.StarExpr:
		return resolveType(file, fileDir, of.X)
	case *ast.ArrayType:
		dir, name, _ = resolveType(file, fileDir, of.Elt)
		return dir, name, true
	case *ast.SelectorExpr:
		for _, spec := range file.Imports {
			_, inside, isOurs := strings.Cut(strings.Trim(spec.Path.Value, `"`), "/internal/addresses/")
			if isOurs && path.Base(inside) == of.X.(*ast.Ident).Name {
				return "../" + inside, of.Sel.Name, false
			}
		}
	}
	return "", "", false
}

// findStruct returns a struct type and its file, or nil if the package has no such struct.
func findStruct(t *testing.T, dir, name string) (*ast.File, *ast.StructType) {
	if dir == "" {
		return nil, nil
	}
	for _, file := range sources(t, dir) {
		for n := range ast.Preorder(file) {
			if spec, ok := n.(*ast.TypeSpec); ok && spec.Name.Name == name {
				body, _ := spec.Type.(*ast.StructType)
				return file, body
			}
		}
	}
	return nil, nil
}

var (
	ruleIDs    = regexp.MustCompile(` \(A-\d+(, A-\d+)*\)`)
	manualPage = regexp.MustCompile(`docs/addresses/(\w+\.md)(#[a-z-]+)?`)
)

// formatComment returns the first paragraph of a comment as Markdown. Later paragraphs and the IDs of rules are for contributors.
func formatComment(comment *ast.CommentGroup) string {
	text, _, _ := strings.Cut(comment.Text(), "\n\n")
	text = ruleIDs.ReplaceAllString(strings.Join(strings.Fields(text), " "), "")
	return manualPage.ReplaceAllString(text, "[$1](../$1$2)")
}

// describeName returns the comment of a Go name as a sentence without that name, or "" if there is no comment.
func describeName(name string, comment *ast.CommentGroup) string {
	text := regexp.MustCompile(`^`+name+` (means that |is |are )?`).ReplaceAllString(formatComment(comment), "")
	if text == "" {
		return ""
	}
	return strings.ToUpper(text[:1]) + strings.TrimSuffix(text[1:], ".") + "."
}

func tableHead(columns ...string) string {
	return reference.Row(columns...) + strings.Repeat("|---", len(columns)) + "|\n"
}
