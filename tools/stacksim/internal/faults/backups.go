package faults

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/backups"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/memfs"
	"github.com/driftless-raft/driftless/internal/operator"
	"github.com/driftless-raft/driftless/service"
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

func (f *fault) backUp() { f.takeBackup(plan.OneOf(f.random, "", f.servers[0].Address())) }

// scheduleBackups has all servers take backups into one folder for a while, as with the setting backup-to.
func (f *fault) scheduleBackups() {
	const folder = "/backups"
	shared, end := memfs.New(f.Details), f.beginRead("the newest scheduled backup", 0)
	var all sync.WaitGroup
	for _, m := range f.servers {
		schedule := func(ctx context.Context, s *service.Service, config *service.Config) {
			backups.New(&backups.Config{
				Source: s.Cluster(), To: backups.Folder(shared.Mount(), folder), Every: 2 * time.Second, Keep: 1,
				Scratch: filepath.Join(world.Directory, "backup-scratch"), Environment: environment.Of(&config.Server),
				Logger: config.Server.Logger,
			}).Run(ctx)
		}
		all.Go(func() { m.RunInProcess(f.Lasts+2*time.Second, schedule) })
	}
	all.Wait()
	shared.PowerCut()
	files, _ := shared.Mount().ReadDir(folder) // other faults may have prevented every backup
	for _, file := range slices.Backward(files) {
		if strings.HasSuffix(file.Name(), ".backup") {
			end(f.readBackup(shared, filepath.Join(folder, file.Name())))
			break
		}
	}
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

// recoverCluster loses all servers but one, and later that one, too. A new cluster is made of its directory or, in half of
// the cases, of the best of all directories. That one must have every acknowledged write.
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
		copied := memfs.New(0) // which no fault hits
		copied.RollBack(m.Disk.Copy())
		one, err := operator.ReadSurvivor(environment.Environment{FileSystem: copied.Mount()}, world.Directory)
		if err != nil {
			f.Fail(result.Recovers, "the directory of %s can't be read: %v", m.Name, err)
		}
		f.Logf("operator", "%s HAS %+v", m.Name, *one.Report)
		all = append(all, one)
	}
	return slices.MaxFunc(all, func(a, b *operator.Survivor) int {
		return cmp.Or(cmp.Compare(a.Report.LastTerm, b.Report.LastTerm), cmp.Compare(a.Report.Last, b.Report.Last))
	})
}
