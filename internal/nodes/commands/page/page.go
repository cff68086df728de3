// Package page writes a plan as one web page that needs no other files, so that users can mail it.
package page

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"html/template"
	"io"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
)

// Page is a web page with plans.
type Page struct {
	Answer   report.Answer
	From, To time.Time
	Source   string // of the objects, for people
	Cluster  string // its name; may be empty
	Notes    []string
	Version  string // of tasuki

	Live time.Duration // how often the page asks its server for Fragment; 0 is a page without a server
}

// Fragment is the path under which a server has the output of WritePlans.
const Fragment = "plans"

//go:embed page.css
var style string

//go:embed page.js
var script string

//go:embed *.html
var templates embed.FS

var html = template.Must(template.New("").Funcs(template.FuncMap{
	"severitySign": func(level string) string { return severitySigns[level] },
	"timestamp":    newTimestamp, "zoneName": zoneName, "anchor": anchor,
	"times": human.Times, "durations": human.Durations, "formula": human.Formula, "advice": human.Advice,
}).ParseFS(templates, "*.html"))

// Write writes the page.
func (p Page) Write(w io.Writer) error {
	var body bytes.Buffer
	if err := WritePlans(&body, p.Answer, p.From, p.To); err != nil {
		return err
	}
	v := struct {
		Page
		Title, About  string
		Policy        string
		Style, Script template.HTML
		Body          template.HTML
	}{
		Page: p, Policy: p.contentSecurityPolicy(), Body: template.HTML(body.String()),
		Style: "<style>" + template.HTML(style) + "</style>", Script: "<script>" + template.HTML(script) + "</script>",
	}
	v.About = p.about()
	v.Title = "What drains can interrupt"
	if hasForecast(p.Answer) {
		v.Title = "Drains and rotations"
	}
	return render(w, "page.html", v)
}

// about says to the reader of a mail which cluster the page is about, and of when. A live page is always of now.
func (p Page) about() string {
	var parts []string
	if p.Cluster != "" {
		parts = append(parts, "Cluster "+p.Cluster)
	}
	if zone := report.CommonZone(p.Answer.Plans); p.Live == 0 {
		parts = append(parts, newTimestamp(p.From, zone).Text+" ("+zoneName(zone)+")")
	}
	return strings.Join(parts, ", ")
}

// render shows control characters as escapes, as the tables do. They could reorder the text of a row, or reach a terminal through cat.
func render(w io.Writer, templateName string, values any) error {
	var out strings.Builder
	if err := html.ExecuteTemplate(&out, templateName, values); err != nil {
		return err
	}
	_, err := io.WriteString(w, human.Lines(out.String()))
	return err
}

// anchor returns the link to an ID. The template would escape its slashes, and people send these links to each other.
func anchor(id string) template.URL {
	return template.URL("#" + (&url.URL{Fragment: id}).EscapedFragment())
}

// contentSecurityPolicy allows the page only its own style and script, by their hashes. A live page may also ask its own server.
func (p Page) contentSecurityPolicy() string {
	connect := "'none'"
	if p.Live > 0 {
		connect = "'self'"
	}
	return strings.Join([]string{
		"default-src 'none'", "script-src " + cspHash(script), "style-src " + cspHash(style), "img-src data:",
		"connect-src " + connect, "base-uri 'none'", "form-action 'none'",
	}, "; ")
}

func cspHash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}

// packText compresses text that the page contains but does not show at first. Base64 is safe in a script element.
func packText(text string) template.HTML {
	var out bytes.Buffer
	w, _ := gzip.NewWriterLevel(&out, gzip.BestCompression)
	_, _ = w.Write([]byte(text)) // a buffer does not fail
	_ = w.Close()
	return template.HTML(base64.StdEncoding.EncodeToString(out.Bytes()))
}

// pagedList is a list of which the page shows one part at a time. The parts are packed with a NUL between them, and the script
// of the page swaps them in.
type pagedList struct {
	ID, Of string // Of is what the list contains, for people
	First  template.HTML
	Packed template.HTML // empty if there is only one part
	Shown  int           // in the first part
	Each   int           // in every part but the last
	Total  int
}

// newPagedList renders items by a template, size items in each part.
func newPagedList[T any](id, of, templateName string, items []T, size int) (pagedList, error) {
	p := pagedList{ID: id, Of: of, Shown: min(size, len(items)), Each: size, Total: len(items)}
	var parts []string
	for part := range slices.Chunk(items, size) {
		var out strings.Builder
		if err := render(&out, templateName, part); err != nil {
			return pagedList{}, err
		}
		parts = append(parts, out.String())
		p.First = template.HTML(parts[0])
	}
	if len(parts) > 1 {
		p.Packed = packText(strings.Join(parts, "\x00"))
	}
	return p, nil
}

// severitySigns are for people who cannot tell the colours apart.
var severitySigns = map[string]string{"fatal": "\u2716", "warn": "\u26a0", "ok": "\u2714"}
