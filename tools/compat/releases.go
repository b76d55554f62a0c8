package main

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

//go:embed released.txt
var released string

// A release is a state of the repository, and the programs that are built from it.
type release struct {
	name   string // such as 0.6.0
	commit string // empty: the working tree
	source string // the directory with its source

	program string // driftless
	caller  string // internal/harness/clientprocess/program, with this release's client library

	built      sync.Once // today's programs serve all comparisons
	buildError error
}

// releases returns the wanted releases of a list, in the list's order, or all of them if none is named. The names
// "oldest" and "newest" stand for the ends of the list, so that CI need not change with each release.
func releases(list string, wanted ...string) ([]*release, error) {
	var all []*release
	var names []string
	for line := range strings.Lines(list) {
		if words := strings.Fields(line); len(words) == 2 && !strings.HasPrefix(line, "#") {
			all, names = append(all, &release{name: words[0], commit: words[1]}), append(names, words[0])
		}
	}
	if len(all) == 0 {
		return nil, errors.New("tools/compat/released.txt names no release")
	}
	ends := map[string]string{"oldest": names[0], "newest": names[len(names)-1]}
	isWanted := map[string]bool{}
	for _, name := range wanted {
		name = cmp.Or(ends[name], name)
		if !slices.Contains(names, name) {
			return nil, fmt.Errorf("there is no release %q in tools/compat/released.txt: it has %s",
				name, strings.Join(names, ", "))
		}
		isWanted[name] = true
	}
	return slices.DeleteFunc(all, func(r *release) bool { return len(wanted) > 0 && !isWanted[r.name] }), nil
}

// output runs a command in a directory and returns what it prints.
func output(ctx context.Context, directory string, environment []string, words ...string) (string, error) {
	command := exec.CommandContext(ctx, words[0], words[1:]...)
	command.Dir, command.Env = directory, append(os.Environ(), environment...)
	out, err := command.Output()
	if ended := (*exec.ExitError)(nil); errors.As(err, &ended) {
		err = fmt.Errorf("%s %s: %w: %s", filepath.Base(words[0]), words[1], err, strings.TrimSpace(string(ended.Stderr)))
	}
	return strings.TrimSpace(string(out)), err
}

// checkOut writes a release's source into a folder. The repository stays as it is.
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

// callerSource is a program that uses the client library.
const callerSource = "internal/harness/clientprocess"

// build builds the release's programs in a folder. The caller is always
// today's source, and must compile against each release's client library.
func (r *release) build(ctx context.Context, repository, folder string) error {
	program, caller := filepath.Join(folder, "driftless"), filepath.Join(folder, "caller")
	if err := r.compile(ctx, "cmd/driftless", program); err != nil {
		return err
	}
	if err := r.buildWithOwnLibrary(ctx, repository, callerSource, "program", caller); err != nil {
		return err
	}
	r.program, r.caller = program, caller
	return nil
}

// buildWithOwnLibrary copies a folder of today's source into the release, and builds the command in that folder.
func (r *release) buildWithOwnLibrary(ctx context.Context, repository, source, command, program string, tags ...string) error {
	if r.source != repository {
		own := filepath.Join(r.source, source)
		if err := errors.Join(os.RemoveAll(own), os.CopyFS(own, os.DirFS(filepath.Join(repository, source)))); err != nil {
			return err
		}
	}
	return r.compile(ctx, path.Join(source, command), program, tags...)
}

func (r *release) compile(ctx context.Context, source, program string, tags ...string) error {
	// No flags for the compiler: dependencies are those that this program was built with, and in the cache.
	_, err := output(ctx, r.source, withoutWorkspace,
		"go", "build", "-buildvcs=false", "-ldflags=-w", "-tags="+strings.Join(tags, ","), "-o", program, "./"+source)
	return err
}
