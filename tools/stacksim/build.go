package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/driftless-raft/driftless/tools/internal/patch"
	"github.com/driftless-raft/driftless/tools/internal/seeded"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/instrument"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/overlay"
)

// workerPackage is the program that runs one plan.
const workerPackage = "./tools/stacksim/internal/worker"

// A builder compiles the worker with the patched Go runtime of package overlay.
type builder struct {
	*seeded.Builder
	directory string // This temporary directory receives the worker binary and the patched copies of source files.
	goroot    string
	goVersion string
}

func newBuilder(ctx context.Context, directory string) (*builder, error) {
	plain, err := seeded.NewBuilder(ctx)
	if err != nil {
		return nil, err
	}
	b := &builder{Builder: plain, directory: directory}
	b.Environment = []string{"CGO_ENABLED=0"}
	installed, err := b.Go(ctx, "env", "GOVERSION")
	if err != nil {
		return nil, err
	}
	if !overlay.Supports(strings.Fields(installed)[0]) {
		b.Environment = append(b.Environment, "GOTOOLCHAIN="+overlay.Toolchain)
	}
	text, err := b.Go(ctx, "env", "-json", "GOMODCACHE", "GOROOT", "GOVERSION")
	if err != nil {
		return nil, err
	}
	var found struct{ GOMODCACHE, GOROOT, GOVERSION string }
	if err := json.Unmarshal([]byte(text), &found); err != nil {
		return nil, fmt.Errorf("go env: %w", err)
	}
	b.goroot = found.GOROOT
	b.goVersion, _, _ = strings.Cut(found.GOVERSION, " ") // A list of Go experiments may follow the version.
	if strings.HasPrefix(found.GOROOT, found.GOMODCACHE) {
		return b, b.linkToolchain()
	}
	return b, nil
}

// linkToolchain makes the toolchain available through a symbolic link. GOTOOLCHAIN downloads a toolchain into the module cache, and
// the go command refuses to apply overlays to files in that cache.
func (b *builder) linkToolchain() error {
	link := filepath.Join(b.directory, "go")
	if err := os.Symlink(b.goroot, link); err != nil {
		return err
	}
	b.goroot, b.GoProgram = link, filepath.Join(link, "bin", "go")
	b.Environment = append(b.Environment, "GOROOT="+link, "GOTOOLCHAIN=local")
	return nil
}

// build compiles the worker and returns its path. Unless diff is empty, it names a patch to apply to copies of the source files.
func (b *builder) build(ctx context.Context, diff string) (string, error) {
	files, err := overlay.Files(b.goroot, b.goVersion)
	if err != nil {
		return "", err
	}
	if diff != "" {
		patched, err := patch.ApplyFile(diff, b.Root)
		if err != nil {
			return "", fmt.Errorf("%s: %w", diff, err)
		}
		for name, content := range patched {
			files[filepath.Join(b.Root, name)] = content
		}
	}
	if err := instrument.Add(files, b.Root); err != nil {
		return "", err
	}
	stored, err := seeded.Store(b.directory, files)
	if err != nil {
		return "", err
	}
	program := filepath.Join(b.directory, "worker.exe")
	arguments := []string{"-trimpath", "-buildvcs=false", "-tags=stacksim", "-ldflags=-w"}

	return program, b.GoWith(ctx, stored, "build", append(arguments, "-o", program, workerPackage)...)
}
