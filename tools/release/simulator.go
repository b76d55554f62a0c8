package main

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
)

// embedSource is the text of a Go file that embeds the playground's simulator in the released binary.
const embedSource = `package simulate

import _ "embed"

//go:embed playground.wasm.gz
var simulatorForBrowsers []byte

func init() { releasedSimulator = simulatorForBrowsers }
`

// simulator builds the playground's simulator, and returns an overlay file that adds it to the binary's source. Writing
// into the clone instead would make Go mark the binary as built from modified source.
func (r *release) simulator(ctx context.Context, folder string) (overlay string, err error) {
	path := filepath.Join(folder, "playground.wasm")
	build := command(ctx, r.source, "go", "build", "-trimpath", "-buildvcs=false", "-buildmode=c-shared", "-gcflags=all=-l", "-ldflags=-s -w -buildid=", "-o", path, "./internal/viewer/playground")
	build.Stderr = os.Stderr
	build.Env = append(os.Environ(), "GOFLAGS=-trimpath", "GOWORK=off", "GOOS=wasip1", "GOARCH=wasm")
	if err := build.Run(); err != nil {
		return "", err
	}
	program, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	replace := map[string]string{}
	for name, content := range map[string][]byte{"playground.wasm.gz": compress(program), "simulator_released.go": []byte(embedSource)} {
		file := filepath.Join(folder, name)
		if err := os.WriteFile(file, content, 0o600); err != nil {
			return "", err
		}
		replace[filepath.Join(r.source, "cmd", "driftless", "internal", "simulate", name)] = file
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	overlay = filepath.Join(folder, "overlay.json")
	return overlay, os.WriteFile(overlay, text, 0o600)
}
