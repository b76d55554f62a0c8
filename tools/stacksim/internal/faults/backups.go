package faults

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/internal/operator"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/history"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

func pageOf(view kv.View) *history.Page {
	page := &history.Page{Revision: view.Revision()}
	for item := range view.Range("", "") {
		page.Add(item.Key, item.Value, item.Revision)
	}
	return page
}

// beginRead records that the operator begins to copy all keys, so that the copy is checked like a client's read.
func (f *fault) beginRead(name string, staleness time.Duration) (end func(kv.View)) {
	read := &history.Operation{Caller: name, Staleness: staleness}
	f.History.Invoke(read)
	return func(view kv.View) {
		read.Page = pageOf(view)
		f.History.Return(read, history.Answered, nil)
	}
}

// readBackup reads a file that the product has called a backup.
func (f *fault) readBackup(disk *memfs.Disk, path string) kv.View {
	view, err := operator.ReadBackupFile(disk.Mount(), path)
	if err != nil {
		f.Fail(result.Linearizable, "a complete backup can't be read: %v", err)
	}
	f.Result.Events["backups"]++
	return view
}

// takeBackup returns a backup of the leader, or of the server at an address. The operator's machine loses its power as
// soon as the command has succeeded.
func (f *fault) takeBackup(from string) kv.View {
	var staleness time.Duration
	if from != "" {
		staleness = history.AnyAge
	}
	var done *operator.BackupResult
	end := f.beginRead("a backup", staleness)
	f.insist("backup", func(ctx context.Context, s *operator.Session) (err error) {
		file := plan.OneOf(f.random, "/", fmt.Sprintf("/%d.backup", f.Now()))
		done, err = s.Backup(ctx, operator.BackupRequest{File: file, From: from})
		return err
	})
	f.operatorDisk.PowerCut()
	view := f.readBackup(f.operatorDisk, done.File)
	end(view)
	return view
}

// backUp takes a backup. Only the store has them, so for a custom machine the command must fail.
func (f *fault) backUp() {
	from := plan.OneOf(f.random, "", f.servers[0].Address())
	if f.Plan.Cluster.Machine == plan.Store {
		f.takeBackup(from)
	} else if f.tryBackup(from) == nil {
		f.Fail(result.ReportsTrue, "a backup of a custom machine has succeeded, and can't hold its state")
	}
}

func (f *fault) tryBackup(from string) error {
	return f.command("backup", func(ctx context.Context, s *operator.Session) error {
		return errorOf(s.Backup(ctx, operator.BackupRequest{File: "/", From: from}))
	})
}

func restoreOf(backup kv.View) creation {
	do := func(ctx context.Context, s *operator.Session, servers []operator.Server) error {
		return errorOf(s.Restore(ctx, backup, operator.RestoreRequest{Servers: servers}))
	}
	return creation{"restore", pageOf(backup).Items, do}
}

// fitQuota raises the quota of future servers if some keys need that, as the commands advise.
func (f *fault) fitQuota(keys kv.View) {
	if quota := &f.Plan.Cluster.QuotaBytes; *quota > 0 {
		*quota = max(*quota, int64(keys.SnapshotBytes()))
	}
}

// restore takes a backup, loses the cluster a while later, and restores the backup into a new one.
func (f *fault) restore() {
	backup := f.takeBackup("")
	f.last()
	f.fitQuota(backup)
	c := restoreOf(backup)
	f.loseCluster(func() []history.Change { return c.items })
	f.Result.Exemptions[result.LostWithDisks]++
	f.create(c)
}

// recoverCluster loses all servers but one, and later that one, too. A new cluster is made of its directory or, in half
// of the cases, of the best of all directories. That one must have every acknowledged write.
func (f *fault) recoverCluster() {
	powerOn := doAll(without(f.Members(), f.servers[0]), (*world.Machine).PowerOff)
	f.last()
	var best *operator.Survivor
	f.loseCluster(func() []history.Change {
		if f.oneIn(2) {
			best = f.bestOf(f.servers)
			f.Result.Exemptions[result.LostWithDisks]++
		} else {
			best = f.bestOf(f.Members())
			f.beginRead("the best directory", 0)(best.Keys)
		}
		f.fitQuota(best.Keys)
		return pageOf(best.Keys).Items
	})
	powerOn()
	do := func(ctx context.Context, s *operator.Session, servers []operator.Server) error {
		return errorOf(s.Recover(ctx, best, operator.RestoreRequest{Servers: servers}))
	}
	f.create(creation{"recover", pageOf(best.Keys).Items, do})
}

// bestOf returns the directory that docs/backups.md says to choose.
func (f *fault) bestOf(machines []*world.Machine) *operator.Survivor {
	var all []*operator.Survivor
	for _, m := range machines {
		all = append(all, f.survivor(m))
	}
	return slices.MaxFunc(all, func(a, b *operator.Survivor) int {
		return cmp.Or(cmp.Compare(a.Report.LastTerm, b.Report.LastTerm), cmp.Compare(a.Report.Last, b.Report.Last))
	})
}
