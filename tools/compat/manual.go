package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// linesAtOnce is how many command lines of the manual run in parallel. It may exceed the number of CPUs, because a line
// spends most of its time waiting for its cluster's first election.
const linesAtOnce = 6

// manual runs the command lines of the release's documentation with the released binary and with today's binary, and
// compares the outcomes. Lines that can't run here are listed in the report, and if they are driftless commands, only
// their syntax is checked.
func (comp *comparison) manual(ctx context.Context) error {
	comp.logf("the command lines of its manual")
	m, err := readManual(os.DirFS(comp.old.source))
	if err != nil {
		return err
	}
	files, err := comp.writeManualFiles(ctx, m.settings)
	if err != nil {
		return comp.baselineError(err)
	}
	notRun := map[string][]string{}
	ran := 0
	differences := make([][]string, len(m.lines))
	failures := make([]error, len(m.lines))
	var tasks sync.WaitGroup
	turns := make(chan struct{}, linesAtOnce)
	for i, line := range m.lines {
		p := planFor(line.text)
		if p.notRun == "" {
			ran++
		} else {
			notRun[p.notRun] = append(notRun[p.notRun], line.page+": "+line.text)
			if !strings.HasPrefix(line.text, "driftless ") {
				continue
			}
			p = helpPlan(line.text)
		}
		turns <- struct{}{}
		tasks.Go(func() {
			differences[i], failures[i] = comp.compareLine(ctx, filepath.Join(comp.folder, "manual", fmt.Sprint(i)), line, p, files)
			<-turns
		})
	}
	tasks.Wait()
	if err := errors.Join(failures...); err != nil {
		return comp.baselineError(err)
	}
	if ran == 0 {
		return fmt.Errorf("the manual of %s has no command line that can run here", comp.old.name)
	}
	comp.report.Results = append(comp.report.Results, result{
		Release: comp.old.name, What: fmt.Sprintf("%d of the %d command lines of its manual", ran, len(m.lines)),
		Differences: slices.Concat(differences...), NotRun: notRun,
	})
	return nil
}

// helpPlan returns a plan that only checks a line's syntax, by appending --help. That works because the binary rejects
// unknown commands and flags before it acts on --help.
func helpPlan(line string) *plan {
	missingValues := map[string]string{"--from": "HOST:PORT ", "--ttl": "1m ", "--once": "NAME ", "--backup": "FILE "}
	return &plan{flags: missingValues[line[strings.LastIndex(line, " ")+1:]] + "--help"}
}

// compareLine runs a line with both binaries, and returns the differences. It returns an error if the line fails with
// the released binary, because two binaries that both fail for lack of some setup would seem to agree.
func (comp *comparison) compareLine(
	ctx context.Context, folder string, line manualLine, p *plan, files *manualFiles,
) ([]string, error) {
	name := line.page + ": " + line.text
	was, err := tryLine(ctx, filepath.Join(folder, "old"), comp.old.program, line.text, p, files)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	is, err := tryLine(ctx, filepath.Join(folder, "new"), comp.new.program, line.text, p, files)
	if err != nil {
		return []string{fmt.Sprintf("%s: %v", name, err)}, nil
	}
	was.name = name
	// In release 0.8.0, 'kv list --watch' either handles Ctrl-C (exit code 130) or is killed by the signal (exit code
	// -1), depending on timing. So a change from -1 to 130 does not count as a difference.
	if was.code == -1 && is.code == 130 {
		was.code = is.code
	}
	if differences := was.differences(is); len(differences) > 0 {
		return differences, nil
	}
	return nil, os.RemoveAll(folder) // Free the disk now, because the servers of all lines together reserve gigabytes.
}
