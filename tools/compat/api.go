package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

const (
	modulePath = "github.com/driftless-raft/driftless"
	// apidiffFolder has the go.mod that pins the version of apidiff. If the API differs from a release's API in
	// accepted ways, a file in this folder, such as 0.6.0.txt, lists those differences.
	apidiffFolder = "tools/compat/apidiff"
)

var withoutWorkspace = []string{"GOWORK=off"}

// api uses apidiff to compare the exported API of the release's modules with the current API.
func (comp *comparison) api(ctx context.Context) error {
	comp.logf("Go packages")
	apidiff, err := output(ctx, filepath.Join(comp.new.source, apidiffFolder), withoutWorkspace, "go", "tool", "-n", "apidiff")
	if err != nil {
		return err
	}
	var changes, modules []string
	for _, module := range []string{".", "adapters"} {
		if _, err := os.Stat(filepath.Join(comp.old.source, module, "go.mod")); errors.Is(err, fs.ErrNotExist) {
			continue // The module was added after this release.
		}
		if module != "." {
			err := comp.buildWithToday(ctx, module)
			comp.recordError("its module "+module+" compiles with today's main module", err)
			if err != nil {
				continue
			}
		}
		found, err := comp.incompatibleChanges(ctx, apidiff, module)
		if err != nil {
			return err
		}
		changes = append(changes, found...)
		modules = append(modules, path.Join("driftless", module))
	}
	list := path.Join(apidiffFolder, comp.old.name+".txt")
	accepted, err := os.ReadFile(filepath.Join(comp.new.source, list))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	what := fmt.Sprintf("apidiff finds %d changes in %s, which %s must explain",
		len(changes), strings.Join(modules, " and "), list)
	comp.record(what, unexplained(changes, string(accepted)))
	return nil
}

// buildWithToday compiles a released module against the current main module, as happens when a user upgrades only the
// main module. That needs its own check, because the released module may import internal packages, which apidiff
// ignores.
func (comp *comparison) buildWithToday(ctx context.Context, module string) error {
	folder := filepath.Join(comp.old.source, module)
	_, err := output(ctx, folder, withoutWorkspace, "go", "mod", "edit", "-replace="+modulePath+"="+comp.new.source)
	if err == nil {
		_, err = output(ctx, folder, withoutWorkspace, "go", "build", "-mod=mod", "./...")
	}
	return err
}

// incompatibleChanges returns the incompatible changes that apidiff finds in the module in the given folder. Packages
// are named by their paths from the repository's root.
func (comp *comparison) incompatibleChanges(ctx context.Context, apidiff, module string) ([]string, error) {
	name := path.Join(modulePath, module)
	exported := filepath.Join(comp.folder, "exported")
	_, err := output(ctx, filepath.Join(comp.old.source, module), withoutWorkspace, apidiff, "-m", "-w", exported, name)
	if err != nil {
		return nil, comp.baselineError(err)
	}
	today := filepath.Join(comp.new.source, module)
	// Without the tag, a board's example would seem to be removed if a slow test is its only file for this machine.
	withSlowTests := append([]string{"GOFLAGS=-tags=slow -buildvcs=false"}, withoutWorkspace...)
	printed, err := output(ctx, today, withSlowTests, apidiff, "-m", "-incompatible", exported, name)
	shorten := strings.NewReplacer(modulePath+"/", "", "- ./", strings.TrimPrefix(module+"/", "./"), "- ", "")
	var changes []string
	for line := range strings.Lines(printed) {
		changes = append(changes, strings.TrimSpace(shorten.Replace(line)))
	}
	return changes, err
}

// unexplained compares the changes that a check has found with a list of accepted changes. It returns the changes that
// the list lacks, followed by the list's lines that match no change. Each paragraph of the list must begin with a
// reason, in lines that start with #, and then names the changes that the reason explains, one on each line. A "…" at
// the end of a line matches any text.
func unexplained(changes []string, list string) (found []string) {
	changes = slices.Clone(changes)
	for paragraph := range strings.SplitSeq(list, "\n\n") {
		for line := range strings.Lines(paragraph) {
			if line = strings.TrimSpace(line); line == "" || strings.HasPrefix(line, "#") {
				continue
			}
			start, isPrefix := strings.CutSuffix(line, "…")
			i := slices.IndexFunc(changes, func(c string) bool { return c == line || (isPrefix && strings.HasPrefix(c, start)) })
			switch {
			case i < 0:
				found = append(found, "accepted, but no longer so: "+line)
			case strings.HasPrefix(paragraph, "#"):
				changes = slices.Delete(changes, i, i+1)
			}
		}
	}
	return append(changes, found...)
}
