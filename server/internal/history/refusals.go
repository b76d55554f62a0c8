package history

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal"
)

// These errors are the reasons for which a data directory can't be used. Package server exports them, and explains them
// to users.
var (
	ErrOldCopy          = errors.New("the data directory of this server is an older copy")
	ErrDirectoryRemoved = errors.New("the data directory of this server was removed")
)

// Refused returns an error that wraps [ErrOldCopy] if the directory is known to be an old copy, and otherwise nil.
func (k *Keeper) Refused() error {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	if k.refusal == "" {
		return nil
	}
	return oldCopyError(k.refusal, k.identity.Self.ID)
}

// Removed returns an error that wraps [ErrDirectoryRemoved] if [Keeper.Advance] has found that the directory was
// removed or emptied while the server ran, and otherwise nil.
func (k *Keeper) Removed() error {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	return k.removed
}

// CheckIdentity returns the error with which [Keeper.Start] would refuse an identity, or nil. The server calls it
// before it stores that identity in an empty log.
func (k *Keeper) CheckIdentity(identity raft.Identity) error {
	if found := Read(k.directory); found.Refused && found.Identity == identity {
		return oldCopyError(found.Refusal, identity.Self.ID)
	}
	return nil
}

// CheckLog returns an error that wraps [ErrOldCopy] if the log lacks entries that the history records as committed in
// this directory. The server calls it before it adds anything to the log, so that an operator can still put missing
// files back.
func (k *Keeper) CheckLog(log *raft.Stored) error {
	found := Read(k.directory)
	_, err := k.directory.Stat(wal.File{Kind: wal.IdentityFile}.String())
	// A log that was overwritten with zeros opens as an empty log, like a log whose creation a crash has interrupted. A
	// log that was removed differs from both, because it leaves no identity file.
	wiped := log.Identity == raft.Identity{} && err == nil
	if why := found.CheckEnd(log.Last); why != nil && (wiped || found.Identity == log.Identity) {
		return oldCopyError(why.Error(), found.Identity.Self.ID)
	}
	return nil
}

// CheckEnd returns an error if last, the index of a log's last entry, is before the committed entry that the history
// records.
func (c *Contents) CheckEnd(last raft.Index) error {
	if !c.LostEnd(last) {
		return nil
	}
	return fmt.Errorf("its log has lost its end: %s says that it had the committed entry %d, and it ends at %d",
		datadir.History, c.Committed, last)
}

// explain describes, for an error message, how a peer's answer has revealed an old copy.
func explain(a oldcopy.Answer, f oldcopy.Finding) string {
	switch f.Reason {
	case oldcopy.LacksEntry:
		return fmt.Sprintf("server %d remembers that entry %d was acknowledged, and the log ends at %d",
			a.From, a.Remembered.Index, f.Found.Last)
	case oldcopy.LacksTerm:
		return fmt.Sprintf("server %d remembers term %d, and this directory knows terms up to %d",
			a.From, a.Remembered.Term, f.Found.Term)
	case oldcopy.LackedAtLaterBoot:
		return fmt.Sprintf("server %d remembers entry %d and term %d, and a later start found only entry %d and term %d",
			a.From, a.Remembered.Index, a.Remembered.Term, f.Found.Last, f.Found.Term)
	default:
		return fmt.Sprintf("server %d remembers a later state of it", a.From)
	}
}

// oldCopyError returns the error with which a server on an old copy ends. The message tells the operator what to do.
func oldCopyError(why string, self raft.ID) error {
	return fmt.Errorf("server: %w: %s. It lacks votes or entries that the cluster relies on, so it takes part in nothing. "+
		"Unless it runs elsewhere, move the directory away, start this server with an empty one, and run driftless cluster replace %d=HOST:PORT. "+
		"If most servers report this, create a new cluster with driftless cluster recover or driftless cluster restore", ErrOldCopy, why, self)
}

// checkNotEmptied returns an error if the directory exists but its log is gone. A path that leads nowhere proves
// nothing: the directory may have been renamed, or the application may have changed its working directory.
func checkNotEmptied(directory *datadir.Directory) error {
	_, err := directory.Stat(wal.File{Kind: wal.IdentityFile}.String())
	if _, unreachable := directory.Stat(""); unreachable == nil && errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
