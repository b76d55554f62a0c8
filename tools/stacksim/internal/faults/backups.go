package faults

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"google.golang.org/grpc/test/bufconn"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/internal/operator"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/storage/wal"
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
func (f *fault) readBackup(disk *memfs.Disk, path string) backup {
	f.Result.Events["backups"]++
	return f.load(func(to io.Writer) error {
		content, err := environment.ReadFile(disk.Mount(), path)
		return cmp.Or(err, errorOf(to.Write(content)))
	})
}

// A backup is one with the keys that it holds.
type backup struct {
	*operator.Backup
	keys kv.View
}

func (f *fault) load(write func(io.Writer) error) (b backup) {
	var content bytes.Buffer
	err := write(&content)
	if err == nil {
		b.Backup, err = operator.OpenBackup("the backup", func() (io.ReadCloser, error) {
			return io.NopCloser(bytes.NewReader(content.Bytes())), nil
		})
	}
	switch {
	case err != nil:
	case b.OfStore:
		b.keys, err = b.View()
	default:
		b.keys, err = f.restoreAlone(content.Bytes())
	}
	if err != nil {
		f.Fail(result.Linearizable, "a complete backup can't be read: %v", err)
	}
	return b
}

// restoreAlone has a program create a cluster of itself from the backup of a custom machine, far from all faults.
func (f *fault) restoreAlone(content []byte) (keys kv.View, err error) {
	const address, file = "10.9.9.9:7400", "/backup"
	ctx, files, store := context.Background(), memfs.New(0).Mount(), kv.New(1)
	if err := operator.WriteBackupFile(files, file, func(to io.Writer) error { return errorOf(to.Write(content)) }); err != nil {
		return keys, err
	}
	config := &service.Config{Address: address, Members: []string{address}, Restore: file, Machine: store, Server: server.Config{
		Directory: world.Directory, JournalBytes: -1, Storage: wal.Options{SegmentBytes: world.SegmentBytes},
	}}
	environment.Set(&config.Server, environment.Environment{
		FileSystem: files, Listener: func(string) (net.Listener, error) { return bufconn.Listen(1), nil },
	})
	alone, err := service.New(config)
	if err != nil {
		return keys, err
	}
	err = cmp.Or(alone.Ready(ctx), alone.Server().Read(ctx, raft.Stale, func() { keys = store.View() }))
	return keys, cmp.Or(alone.Close(ctx), err)
}

// takeBackup returns a backup of the leader, or of the server at an address. The operator's machine loses its power as
// soon as the command has succeeded.
func (f *fault) takeBackup(from string) backup {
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
	taken := f.readBackup(f.operatorDisk, done.File)
	end(taken.keys)
	return taken
}

func (f *fault) backUp() { f.takeBackup(plan.OneOf(f.random, "", f.servers[0].Address())) }

func (f *fault) tryBackup(from string) error {
	return f.command("backup", func(ctx context.Context, s *operator.Session) error {
		return errorOf(s.Backup(ctx, operator.BackupRequest{File: "/", From: from}))
	})
}

// restoreOf returns the creation of a cluster from a backup: by today's command or, where that can, by a released one.
func (f *fault) restoreOf(b backup) creation {
	c := creation{name: "restore", keyByKey: b.OfStore && !f.Plan.Load.Locks && f.oneIn(2)}
	c.begins = history.Inheritance{Items: pageOf(b.keys).Items, Revision: b.keys.Revision()}
	if c.continues = !c.keyByKey; b.OfStore {
		c.begins.Revision, c.begins.Renumbered = b.Keys, !c.keyByKey
	}
	c.do = func(ctx context.Context, s *operator.Session, servers []operator.Server) error {
		return errorOf(s.Restore(ctx, b.Backup, operator.RestoreRequest{Servers: servers, KeyByKey: c.keyByKey}))
	}
	return c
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
	f.fitQuota(backup.keys)
	c := f.restoreOf(backup)
	f.loseCluster(func() history.Inheritance { return c.begins })
	f.Result.Exemptions[result.LostWithDisks]++
	f.create(c)
}

// recoverCluster loses all servers but one, and later that one, too. A new cluster is made of its directory or, in half
// of the cases, of the best of all directories. That one must have every acknowledged write.
func (f *fault) recoverCluster() {
	powerOn := doAll(without(f.Members(), f.servers[0]), (*world.Machine).PowerOff)
	f.last()
	var best *operator.Survivor
	var c creation
	f.loseCluster(func() history.Inheritance {
		survivors, end := f.servers, func(kv.View) { f.Result.Exemptions[result.LostWithDisks]++ }
		if f.oneIn(2) {
			survivors, end = f.Members(), f.beginRead("the best directory", 0)
		}
		hosts := hostsOf(survivors)
		best = world.Must(operator.BestSurvivor(hosts, func(host string) (*operator.Survivor, error) {
			return f.survivor(survivors[slices.Index(hosts, host)]), nil
		}))
		saved := f.load(best.Write)
		end(saved.keys)
		f.fitQuota(saved.keys)
		c = f.restoreOf(saved)
		return c.begins
	})
	powerOn()
	c.name, c.do = "recover", func(ctx context.Context, s *operator.Session, servers []operator.Server) error {
		return errorOf(s.Recover(ctx, best, operator.RestoreRequest{Servers: servers, KeyByKey: c.keyByKey}))
	}
	f.create(c)
}
