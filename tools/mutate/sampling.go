//go:build linux

package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// draw returns the mutations that the options select, in a pseudo-random order. It sorts them by a hash of the seed and
// the mutation's name, so adding or removing a mutation does not reorder the other mutations.
func (o *options) draw(ctx context.Context, root string, all []*mutation) (drawn []*mutation, err error) {
	drawn = slices.Clone(all)
	if o.Changed != "" {
		if drawn, err = changedSince(ctx, root, o.Changed, drawn); err != nil {
			return nil, err
		}
	}
	if o.Only != "" {
		listed, err := readList(o.Only)
		if err != nil {
			return nil, err
		}
		if names := missing(listed, all); len(names) > 0 {
			return nil, fmt.Errorf("%s lists mutations that these packages do not have:\n%s", o.Only, strings.Join(names, "\n"))
		}
		drawn = slices.DeleteFunc(drawn, func(m *mutation) bool { _, is := listed[m.name]; return !is })
	} else if !o.Race {
		drawn = slices.DeleteFunc(drawn, func(m *mutation) bool { return m.lock })
	}
	ranks := map[*mutation]string{}
	for _, m := range drawn {
		rank := sha256.Sum256(fmt.Appendf(nil, "%d %s", o.Seed, m.name))
		ranks[m] = string(rank[:])
	}
	slices.SortFunc(drawn, func(a, b *mutation) int { return strings.Compare(ranks[a], ranks[b]) })
	if o.Sample > 0 {
		drawn = drawn[:min(o.Sample, len(drawn))]
	}
	return drawn, nil
}

// missing returns the listed names that no mutation has, sorted.
func missing(listed map[string]string, all []*mutation) []string {
	rest := maps.Clone(listed)
	for _, m := range all {
		delete(rest, m.name)
	}
	return slices.Sorted(maps.Keys(rest))
}

// changedSince returns the mutations in those functions that are new or have changed since a commit.
func changedSince(ctx context.Context, root, commit string, all []*mutation) (changed []*mutation, err error) {
	files, err := output(ctx, root, "git", "ls-tree", "-r", "--name-only", "--end-of-options", commit)
	if err != nil {
		return nil, err
	}
	before := map[*sourceFile]string{}
	for _, m := range all {
		path := m.file.folder + "/" + filepath.Base(m.file.path)
		if before[m.file] == "" && strings.Contains("\n"+files, "\n"+path+"\n") {
			if before[m.file], err = output(ctx, root, "git", "show", "--end-of-options", commit+":./"+path); err != nil {
				return nil, err
			}
		}
		if !strings.Contains(before[m.file], m.function) {
			changed = append(changed, m)
		}
	}
	return changed, nil
}

// readList reads a file with one mutation on each line, and maps the mutation's name to the remark that follows a tab.
func readList(file string) (map[string]string, error) {
	text, err := os.ReadFile(file)
	listed := map[string]string{}
	for line := range strings.Lines(string(text)) {
		if name, remark, _ := strings.Cut(strings.TrimSpace(line), "\t"); name != "" && name[0] != '#' {
			listed[name] = remark
		}
	}
	return listed, err
}
