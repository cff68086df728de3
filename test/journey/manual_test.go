package journey

import (
	"path/filepath"
	"strings"

	"github.com/tasuki-io/tasuki/test/internal/manual"
)

// The pages that the user reads.
const (
	readme      = "README.md"
	installPage = "docs/nodes/install.md"
	gatewayPage = "docs/addresses/gateway.md"
)

// block returns the first block of code on a page that contains a text.
func (u user) block(page, text string) string {
	u.Helper()
	block, err := manual.Block(filepath.Join(u.source, page), text)
	u.must(err)
	return block
}

// command returns the first command on a page that contains a text, without its comment.
func (u user) command(page, text string) string {
	u.Helper()
	command, err := manual.Command(filepath.Join(u.source, page), text)
	u.must(err)
	return command
}

// replace fills in what a page leaves to its reader.
func (u user) replace(text, old, with string) string {
	u.Helper()
	if !strings.Contains(text, old) {
		u.Fatalf("there is no %q in:\n%s", old, text)
	}
	return strings.ReplaceAll(text, old, with)
}
