// Package seeded builds programs of the repository with a seeded bug in them.
//
// It never writes to the repository. Changed files are stored elsewhere, and the go command gets them as an overlay.
// Each build writes only its own files, so any number of bugs can be built at once. This example omits error handling:
//
//	builder, _ := seeded.NewBuilder(ctx)
//	files, _ := patch.ApplyFile("a.diff", builder.Root)
//	overlay, _ := seeded.Store(temporary, files)
//	builder.GoWith(ctx, overlay, "build", "-o", program, "./tools/bugs/trial")
package seeded

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// A Builder runs the go command in the repository.
type Builder struct {
	Root        string   // the root directory of the repository
	GoProgram   string   // the path of the go command; if empty, it is looked up in PATH
	Environment []string // variables that the go command gets in addition to this process's environment
}

// NewBuilder returns a builder for the repository that contains the working directory.
func NewBuilder(ctx context.Context) (*Builder, error) {
	b := &Builder{}
	module, err := b.Go(ctx, "env", "GOMOD")
	if err != nil {
		return nil, fmt.Errorf("the go command does not say where the module is: %w", err)
	}
	b.Root = filepath.Dir(strings.TrimSpace(module))
	if _, err := os.Stat(filepath.Join(b.Root, "tools", "bugs")); err != nil {
		return nil, fmt.Errorf("run it in the repository: %w", err)
	}
	return b, nil
}

// Go runs the go command and returns its standard output. If the command fails, the error holds what it wrote to
// standard error.
func (b *Builder) Go(ctx context.Context, arguments ...string) (string, error) {
	command := exec.CommandContext(ctx, cmp.Or(b.GoProgram, "go"), arguments...)
	command.Dir = b.Root
	command.Env = slices.Concat(command.Environ(), []string{"GOWORK=off"}, b.Environment)
	out, err := command.Output()
	if failed, is := errors.AsType[*exec.ExitError](err); is && len(failed.Stderr) > 0 {
		err = errors.New(string(bytes.TrimSpace(failed.Stderr)))
	}
	return string(out), err
}

// GoWith runs a subcommand of the go command, such as build or test, with the overlay's files in place of the
// originals.
func (b *Builder) GoWith(ctx context.Context, overlay Overlay, subcommand string, arguments ...string) error {
	list, err := os.CreateTemp("", "overlay-*.json")
	if err != nil {
		return err
	}
	err = errors.Join(json.NewEncoder(list).Encode(map[string]Overlay{"Replace": overlay}), list.Close())
	if err == nil {
		_, err = b.Go(ctx, append([]string{subcommand, "-overlay", list.Name()}, arguments...)...)
	}
	return errors.Join(err, os.Remove(list.Name()))
}

// An Overlay maps the path of a source file to the path of its replacement. A source file's path is absolute, or
// relative to the repository's root. An empty replacement hides the source file from the build.
type Overlay map[string]string

// Store writes the contents of files into a new folder in a directory, and returns their overlay. A nil content stands
// for a file that is removed.
func Store(directory string, files map[string][]byte) (Overlay, error) {
	folder, err := os.MkdirTemp(directory, "overlay")
	if err != nil {
		return nil, err
	}
	overlay := Overlay{}
	for path, content := range files {
		if content == nil {
			overlay[path] = ""
			continue
		}
		copied := filepath.Join(folder, fmt.Sprint(len(overlay), "-", filepath.Base(path)))
		if err := os.WriteFile(copied, content, 0o600); err != nil {
			return nil, err
		}
		overlay[path] = copied
	}
	return overlay, nil
}
