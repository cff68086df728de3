package manifest

import "fmt"

// Location says where an object begins, so that its owner can change it.
type Location struct {
	File     string `json:"file"`
	Line     int    `json:"line"`
	Template string `json:"template,omitempty"` // from the comment "# Source:" of Helm
}

// String returns the location as editors and logs of CI link it. Nobody can open a line of a pipe, so there it prefers the template.
func (l Location) String() string {
	switch {
	case l == Location{}:
		return ""
	case l.Template == "":
		return fmt.Sprintf("%s:%d", l.File, l.Line)
	case l.File == Stdin:
		return l.Template
	}
	return fmt.Sprintf("%s:%d (%s)", l.File, l.Line, l.Template)
}

// Location returns where the object begins.
func (o Object) Location() Location { return o.place.location() }

func (p place) location() Location {
	return Location{File: p.file, Line: p.line, Template: p.template}
}
