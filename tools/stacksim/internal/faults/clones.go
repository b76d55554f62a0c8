package faults

import (
	"errors"
	"path/filepath"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/storage/wal"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// clone starts a copy of a running server on the spare machine. The copy must not follow a leader while the
// peers are connected to the original, and must stop once the peers know that the copy's data is outdated.
func (f *fault) clone() {
	original, copied := f.servers[0], f.Spare()
	f.reconnectPeers(original)
	f.Logf(original.Name, "DISK COPIED to %s", copied.Name)
	copied.CopyDiskFrom(original)
	copied.BadData = true
	copied.StartAsMember(original.ID)
	for range 10 {
		time.Sleep(100 * time.Millisecond)
		if now, _ := copied.Status(); now.GetLeader() != 0 {
			f.Fail(result.BadDataRefused, "%s follows a leader, though it is a copy of %s", copied.Name, original.Name)
		}
	}
	f.clients.AwaitService()
	f.awaitRefusal(copied, server.ErrOldCopy)
	f.expectRecoveryWarning(copied, "was refused as old")
	copied.Decommission()
}

// reconnectPeers resets a server's connections to its peers, and waits for them to be re-established. An earlier fault may have
// left a link between followers down or silently dead, and the cluster looks healthy despite such a link.
func (f *fault) reconnectPeers(m *world.Machine) {
	for _, peer := range without(f.Members(), m) {
		f.Network.Reset(m.Host, peer.Host)
	}
	f.clients.AwaitService()
	time.Sleep(reportTime)
	f.AwaitHealth()
}

// rollBackLog replaces a server's log files with older copies, and keeps its other files. The server must detect the rollback and
// stop, even though it is cut off from its peers.
func (f *fault) rollBackLog() {
	m := f.servers[0]
	old := m.Files()
	f.clients.AwaitService()
	f.AwaitHealth()
	time.Sleep(time.Second) // The server may have applied entries that are not on its disk yet.
	release := m.Stop()
	f.Logf(m.Name, "LOG ROLLED BACK")
	files := m.Disk.Mount()
	directory := world.Must(files.OpenDirectory(world.Directory))
	var err error
	for _, name := range logFiles(files) {
		err = errors.Join(err, directory.Remove(name))
	}
	for _, name := range logFiles(old) {
		content := world.Must(environment.ReadFile(old, filepath.Join(world.Directory, name)))
		err = errors.Join(err, environment.ReplaceFile(directory, name, content))
	}
	if err := errors.Join(err, directory.Close()); err != nil {
		panic(err)
	}
	m.BadData, m.HasDamagedFile = true, true
	repair := f.isolate(m)
	release()
	f.awaitRefusal(m, server.ErrOldCopy)
	f.expectRecoveryWarning(m, "had lost its log's end")
	repair()
	f.replace(m)
}

func logFiles(files environment.FileSystem) (names []string) {
	for _, entry := range world.Must(files.ReadDir(world.Directory)) {
		if _, is := wal.ParseFile(entry.Name()); is {
			names = append(names, entry.Name())
		}
	}
	return names
}
