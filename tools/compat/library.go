package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// librarySource is the folder of a program that calls the exported API of the packages server, service and client, and
// prints the outcomes.
const librarySource = "tools/compat/librarycalls"

//go:embed corrected.txt
var corrected string

// library builds the program librarycalls twice, with the release's library and with today's library, and compares what
// the two builds print. Build tags remove the calls that later releases added from both builds, so that the program
// resembles an application that was written for the release.
func (comp *comparison) library(ctx context.Context) error {
	comp.logf("calls of server, service and client")
	all, err := releases(released)
	if err != nil {
		return err
	}
	var names, tags []string
	for _, r := range all {
		if slices.Contains(names, comp.old.name) {
			tags = append(tags, "before"+r.name)
		}
		names = append(names, r.name)
	}
	var was, is string
	var oldFailure, newFailure error
	var tasks sync.WaitGroup
	tasks.Go(func() { was, oldFailure = comp.callLibrary(ctx, comp.old, tags) })
	tasks.Go(func() { is, newFailure = comp.callLibrary(ctx, comp.new, tags) })
	tasks.Wait()
	if oldFailure != nil {
		return comp.baselineError(oldFailure)
	}
	changes := changedOutcomes(was, is)
	what := fmt.Sprintf("%d of %d outcomes of library calls differ, which tools/compat/corrected.txt must explain",
		len(changes), strings.Count(was, "\n")+1)
	differences := unexplained(changes, correctionsOf(corrected, comp.old.name, names))
	if newFailure != nil {
		differences = slices.Insert(differences, 0, newFailure.Error())
	}
	comp.record(what, differences)
	return nil
}

// callLibrary builds the program with a release's library, runs it, and returns what it has printed.
func (comp *comparison) callLibrary(ctx context.Context, r *release, tags []string) (_ string, err error) {
	c, err := newCluster(filepath.Join(comp.folder, "library", r.name))
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	program := filepath.Join(c.Folder, "librarycalls")
	if err := r.buildWithOwnLibrary(ctx, comp.new.source, librarySource, ".", program, tags...); err != nil {
		return "", err
	}
	return output(ctx, c.Folder, nil, program, c.Folder, c.Subnet)
}

// changedOutcomes compares two outputs of librarycalls, and describes each call whose outcome differs. Each line of an
// output has the form "call: outcome".
func changedOutcomes(was, is string) (changes []string) {
	outcomes := map[string]string{}
	for line := range strings.Lines(is) {
		call, outcome, _ := strings.Cut(strings.TrimSpace(line), ": ")
		outcomes[call] = outcome
	}
	for line := range strings.Lines(was) {
		call, before, _ := strings.Cut(strings.TrimSpace(line), ": ")
		if now := outcomes[call]; now != before {
			changes = append(changes, fmt.Sprintf("%s: was %q, is %q", call, before, now))
		}
	}
	return changes
}

// correctionsOf returns the lines of a list that apply to the given release, in the form that [unexplained] reads. Each
// change in the list begins with a release, or with a range such as 0.6.0-0.9.0, which is removed. Every other line is
// kept unchanged, so comments survive and a mistyped release is reported.
func correctionsOf(list, release string, releases []string) string {
	var kept strings.Builder
	at := slices.Index(releases, release)
	for line := range strings.Lines(list) {
		span, change, _ := strings.Cut(line, " ")
		ends := strings.Split(span, "-")
		first := slices.Index(releases, ends[0])
		last := slices.Index(releases, ends[len(ends)-1])
		switch {
		case first < 0 || last < first:
			kept.WriteString(line)
		case first <= at && at <= last:
			kept.WriteString(change)
		}
	}
	return kept.String()
}
