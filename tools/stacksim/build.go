package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/driftless-raft/driftless/tools/internal/patch"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/overlay"
)

// workerPackage is the program that runs one plan.
const workerPackage = "./tools/stacksim/internal/worker"

// A builder builds the worker with Go's edited runtime.
type builder struct {
	directory   string // temporary, for all outputs
	root        string // of the repository
	goroot      string
	goVersion   string
	goProgram   string
	environment []string // of the go command, beside this program's
}

func newBuilder(ctx context.Context, directory string) (*builder, error) {
	b := &builder{directory: directory, goProgram: "go", environment: []string{"GOWORK=off", "CGO_ENABLED=0"}}
	text, err := b.goCommand(ctx, "env", "-json", "GOMOD", "GOMODCACHE", "GOROOT", "GOVERSION")
	if err != nil {
		return nil, err
	}
	var found struct{ GOMOD, GOMODCACHE, GOROOT, GOVERSION string }
	if err := json.Unmarshal(text, &found); err != nil {
		return nil, fmt.Errorf("go env: %w", err)
	}
	b.root, b.goroot = filepath.Dir(found.GOMOD), found.GOROOT
	b.goVersion, _, _ = strings.Cut(found.GOVERSION, " ") // experiments may follow
	if _, err := os.Stat(filepath.Join(b.root, workerPackage)); err != nil {
		return nil, fmt.Errorf("run it in the repository: %w", err)
	}
	if strings.HasPrefix(found.GOROOT, found.GOMODCACHE) {
		return b, b.linkToolchain()
	}
	return b, nil
}

// linkToolchain gives Go another path. GOTOOLCHAIN puts it into the module cache, where overlays don't apply.
func (b *builder) linkToolchain() error {
	link := filepath.Join(b.directory, "go")
	if err := os.Symlink(b.goroot, link); err != nil {
		return err
	}
	b.goroot, b.goProgram = link, filepath.Join(link, "bin", "go")
	b.environment = append(b.environment, "GOROOT="+link, "GOTOOLCHAIN=local")
	return nil
}

func (b *builder) goCommand(ctx context.Context, arguments ...string) ([]byte, error) {
	var complaints bytes.Buffer
	command := exec.CommandContext(ctx, b.goProgram, arguments...)
	command.Dir, command.Env, command.Stderr = b.root, append(os.Environ(), b.environment...), &complaints
	output, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("go %s: %w\n%s", arguments[0], err, bytes.TrimSpace(complaints.Bytes()))
	}
	return output, nil
}

// build returns the path of the worker. The diff, unless empty, names a file with changes to the repository.
func (b *builder) build(ctx context.Context, diff string, flags ...string) (string, error) {
	files, err := overlay.Files(b.goroot, b.goVersion)
	if err != nil {
		return "", err
	}
	if diff != "" {
		if err := b.addPatched(files, diff); err != nil {
			return "", fmt.Errorf("%s: %w", diff, err)
		}
	}
	list, err := b.writeOverlay(files)
	if err != nil {
		return "", err
	}
	program := filepath.Join(b.directory, "worker.exe")
	arguments := []string{"build", "-trimpath", "-buildvcs=false", "-tags=stacksim", "-ldflags=-w", "-overlay", list}
	arguments = append(arguments, flags...)
	_, err = b.goCommand(ctx, append(arguments, "-o", program, workerPackage)...)
	return program, err
}

func (b *builder) addPatched(files map[string][]byte, diff string) error {
	text, err := os.ReadFile(diff)
	if err != nil {
		return err
	}
	parsed, err := patch.Parse(strings.Split(string(text), "\n"))
	if err != nil {
		return err
	}
	patched, err := parsed.Apply(b.root)
	for name, content := range patched {
		files[filepath.Join(b.root, name)] = content
	}
	return err
}

// writeOverlay writes files for the option -overlay, and returns the path of their list. A nil file is a removed one.
func (b *builder) writeOverlay(files map[string][]byte) (string, error) {
	replace := map[string]string{}
	for path, content := range files {
		replace[path] = ""
		if content == nil {
			continue
		}
		replace[path] = filepath.Join(b.directory, fmt.Sprint(len(replace), "-", filepath.Base(path)))
		if err := os.WriteFile(replace[path], content, 0o600); err != nil {
			return "", err
		}
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	list := filepath.Join(b.directory, "overlay.json")
	return list, os.WriteFile(list, text, 0o600)
}
