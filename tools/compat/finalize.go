package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

// finalize checks 'cluster finalize-upgrade'. If that command raises the cluster's feature level, the released binary
// must refuse to run and say why. Otherwise the released binary must keep working.
func (comp *comparison) finalize(ctx context.Context) error {
	comp.logf("the end of an upgrade")
	c, err := newCluster(filepath.Join(comp.folder, "finalize"))
	if err != nil {
		return err
	}
	u := &user{program: comp.old.program, home: filepath.Join(c.Folder, "home"), cluster: c}
	m := c.add()
	if err := errors.Join(os.Mkdir(u.home, 0o700), m.start(ctx, comp.old.program)); err != nil {
		return comp.baselineError(err)
	}
	if _, err := u.runAll(ctx, []command{{line: "context add own {1}"}, {line: "cluster bootstrap 1={1}", members: []int{1}}, {line: "kv put name Ada"}}); err != nil {
		return comp.baselineError(err)
	}
	raised, err := u.finalize(ctx, m, comp.new.program)
	what := "an upgrade is made final, and the released program still works"
	if raised {
		what = "an upgrade is made final, and the released program says that it is too old"
	}
	if err == nil {
		err = u.downgrade(ctx, m, comp.old.program, raised)
	}
	comp.recordError(what, errors.Join(err, c.Close()))
	return nil
}

// finalize restarts the server with the given binary, finalizes the upgrade, and reports whether the cluster's feature
// level was raised.
func (u *user) finalize(ctx context.Context, m *member, program string) (raised bool, err error) {
	if err := errors.Join(m.Stop(ctx), m.start(ctx, program)); err != nil {
		return false, err
	}
	u.program = program
	outcomes, err := u.runAll(ctx, []command{{line: "cluster status --json"}, {line: "cluster finalize-upgrade --json"}, {line: "cluster status --json"}})
	if err != nil {
		return false, err
	}
	var releases []any
	for _, o := range outcomes {
		if o.code != 0 || len(o.answers) != 1 {
			return false, verdict.FindingError(fmt.Sprintf("%s has the exit code %d%s", o.name, o.code, excerpt(o)))
		}
		status, _ := o.answers[0].(map[string]any)
		releases = append(releases, status["release"])
	}
	return releases[0] != releases[2], nil
}

// downgrade restarts the server with a released binary. If refused is true, the server must stop and ask for a newer
// binary. Otherwise it must still serve the key that was written earlier.
func (u *user) downgrade(ctx context.Context, m *member, program string, refused bool) error {
	if err := m.Stop(ctx); err != nil {
		return err
	}
	before := u.cluster.Logs.Length()
	err := m.start(ctx, program)
	if refused {
		within, cancel := context.WithTimeout(ctx, proccluster.Timeout)
		defer cancel()
		// The old binary may serve for a moment, until it reaches the log entry that raised the feature level.
		select {
		case <-m.Exited():
		case <-within.Done():
		}
		if stderr := u.cluster.Logs.Last(m.Number, before); !strings.Contains(stderr, "install a newer") {
			return verdict.FindingError("a program that is too old for the rules in force does not end with a sentence that says so, but with " + stderr)
		}
		return nil
	}
	if err != nil {
		return err
	}
	got, err := u.run(ctx, &command{line: "kv get name", text: true})
	if err == nil && got.text != "Ada" {
		err = verdict.FindingError("what was written before is not there: " + got.stderr)
	}
	return err
}
