package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

//go:embed released.txt
var released string

// A release is one version of the source.
type release struct {
	name   string
	commit string // empty for the working tree
	source string // the folder with its source
}

// previousRelease returns the release on the last line of released.txt.
func previousRelease() *release {
	words := strings.Fields(released)
	return &release{name: words[len(words)-2], commit: words[len(words)-1]}
}

// output runs a command in a directory and returns what it prints.
func output(ctx context.Context, directory string, environment []string, words ...string) (string, error) {
	command := exec.CommandContext(ctx, words[0], words[1:]...)
	command.Dir = directory
	command.Env = append(os.Environ(), environment...)
	out, err := command.Output()
	if ended := (*exec.ExitError)(nil); errors.As(err, &ended) {
		err = fmt.Errorf("%s %s: %w: %s", filepath.Base(words[0]), words[1], err, strings.TrimSpace(string(ended.Stderr)))
	}
	return strings.TrimSpace(string(out)), err
}

// checkOut writes a release's source into a folder. It uses a temporary git index, so the repository's own index and
// working tree stay unchanged.
func (r *release) checkOut(ctx context.Context, repository, folder string) error {
	if _, err := output(ctx, repository, nil, "git", "cat-file", "-e", r.commit+"^{commit}"); err != nil {
		way := "git fetch origin " + r.commit
		if shallow, _ := output(ctx, repository, nil, "git", "rev-parse", "--is-shallow-repository"); shallow == "true" {
			way = "git fetch --unshallow"
		}
		return fmt.Errorf("this clone lacks commit %.7s, from which release %s is built: fetch it with '%s'", r.commit, r.name, way)
	}
	r.source = filepath.Join(folder, "source")
	if err := os.MkdirAll(r.source, 0o700); err != nil {
		return err
	}
	index := []string{"GIT_INDEX_FILE=" + filepath.Join(folder, "index")}
	if _, err := output(ctx, repository, index, "git", "read-tree", r.commit); err != nil {
		return err
	}
	_, err := output(ctx, repository, index, "git", "checkout-index", "--all", "--prefix="+r.source+"/")
	return err
}

// build builds the command in a folder of a release's source, and returns the path of the binary.
func (comp *comparison) build(ctx context.Context, r *release, command string) (string, error) {
	comp.logf("building %s with %s", command, r.name)
	binary := filepath.Join(comp.folder, "binaries", r.name, filepath.Base(command))
	// Compiler flags would keep the build from reusing the dependencies that were compiled for this tool.
	_, err := output(ctx, r.source, []string{"GOWORK=off"}, "go", "build", "-buildvcs=false", "-ldflags=-w", "-o", binary, "./"+command)
	return binary, err
}

// buildBoth builds a command with the previous release and with the working tree.
func (comp *comparison) buildBoth(ctx context.Context, command string) (map[*release]string, error) {
	old, err := comp.build(ctx, comp.old, command)
	if err != nil {
		return nil, err
	}
	current, err := comp.build(ctx, comp.new, command)
	return map[*release]string{comp.old: old, comp.new: current}, err
}

// copyToOld replaces a folder of the previous release with that of the working tree, so that the programs of a check can
// be built with the release's libraries.
func (comp *comparison) copyToOld(folder string) error {
	target := filepath.Join(comp.old.source, folder)
	return errors.Join(os.RemoveAll(target), os.CopyFS(target, os.DirFS(filepath.Join(comp.new.source, folder))))
}
