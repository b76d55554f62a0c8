package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// storedData checks that both binaries can restore a backup and replay the flight recordings of released servers. It
// uses the files that [comparison.sessions] has left from its run of released clients against released servers.
func (comp *comparison) storedData(ctx context.Context) (err error) {
	c, err := newCluster(filepath.Join(comp.folder, "stored"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	const session = "../../session-1" // The path is relative to the home directories below.
	var outcomes [2][]*outcome
	for i, r := range []*release{comp.old, comp.new} {
		m := c.add()
		if err := m.start(ctx, r.program); err != nil {
			return err
		}
		u := &user{program: r.program, home: filepath.Join(c.Folder, "home-"+fmt.Sprint(i)), cluster: c}
		if err := os.Mkdir(u.home, 0o700); err != nil {
			return err
		}
		outcomes[i], err = u.runAll(ctx, []command{
			{line: fmt.Sprintf("context add own {%d}", m.Number)},
			{line: fmt.Sprintf("cluster restore %s 1={%d} --json", session+"/home/a.backup", m.Number), members: []int{m.Number}},
			{line: "kv list", text: true}, // The text output omits the revisions, which a restore assigns anew.
			{line: fmt.Sprintf("replay %[1]s/server-1 %[1]s/server-2 %[1]s/server-6 --json", session)},
		})
		if err != nil {
			return err
		}
	}
	comp.record("a backup and recordings of released servers", compareAll(outcomes[0], outcomes[1]))
	return nil
}
