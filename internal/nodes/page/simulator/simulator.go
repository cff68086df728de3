// Package simulator carries the simulator of pages: internal/nodes/page/wasm as go generate leaves it in
// assets. What is generated is not committed: a command that was built without it has none, and
// says so.
package simulator

import (
	"embed"
	"encoding/base64"
	"fmt"

	"github.com/tasuki-io/tasuki/internal/nodes/page"
)

//go:generate go run generate.go

//go:embed assets
var assets embed.FS

// Read returns the simulator that is built in, the zero value if there is none.
func Read() (page.Simulator, error) {
	wasm, err := assets.ReadFile("assets/tasuki.wasm.gz")
	if err != nil {
		return page.Simulator{}, nil
	}
	exec, err := assets.ReadFile("assets/wasm_exec.js")
	if err != nil {
		return page.Simulator{}, fmt.Errorf("the simulator that is built in: %w: build again", err)
	}
	return page.Simulator{Exec: string(exec), Wasm: base64.StdEncoding.EncodeToString(wasm)}, nil
}
