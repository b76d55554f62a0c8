// Package history keeps a server out of its cluster if its data directory is an old copy.
//
// A directory that was restored from an old copy looks valid, but lacks votes and entries that the cluster relies on.
// To detect that, each directory has a history. The history lists the directory's recent boots (starts of its server),
// its generation (a version number that rises at each boot, and regularly while the log is written), and what the
// server remembers of its peers' directories. A directory is refused, permanently, if a peer remembers a later state of
// it.
//
// An [oldcopy.Guard] makes all these decisions, but has no lock and does no I/O. A [Keeper] shares the guard between
// the main loop and the goroutines of connections, stores its state in the file [datadir.History], and puts its
// findings into error messages. The file also holds two other facts that must survive a restart: see [Contents].
//
// # Invariants
//
//   - Writes happen one at a time, and each write reads the guard's state after the previous write has ended. So the
//     file never goes back to an earlier generation.
//   - The guard is not locked during a write, so a disk that hangs blocks only the callers that save.
//   - A write that fails is reported as a problem, and the server continues unless its directory was removed. Each
//     write stores the whole state, so the next write makes up for the failure.
package history

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/raft"
)

// These are the [oldcopy.Settings] of a server.
const (
	// GenerationInterval is the shortest time between two generations within one boot.
	GenerationInterval = 10 * time.Second
	// ReportInterval is the shortest time between two reports of newly committed entries to the peers.
	ReportInterval = time.Second
	// maxBoots is how many boots the history lists.
	maxBoots = 256
)

// A Keeper keeps the history of one data directory. Once [Keeper.Start] has returned, it is safe for concurrent use,
// except that only the goroutine that owns a [raft.Node] may pass that node to a method.
type Keeper struct {
	directory *datadir.Directory
	problems  *problems.List
	settings  oldcopy.Settings
	identity  raft.Identity

	// writing is held while the file is written, and guards the next two fields. It is locked before mutex.
	writing sync.Mutex
	file    slotFile
	// written is the encoded history that was last written, so that an unchanged history is not written again.
	written []byte

	mutex sync.Mutex
	guard oldcopy.Guard
	// refusal says why the guard has refused the directory, or is empty.
	refusal  string
	disputed raft.Index
	// leaseTimeout is how long a leader's lease may count on this server. earlierTimeout is the same for the previous
	// boot. If that was longer than the present election timeout, such a lease may last until earlierUntil.
	leaseTimeout, earlierTimeout time.Duration
	earlierUntil                 time.Time
	logLimit                     LogSize
	removed                      error
}

// NewKeeper returns the keeper of a directory. It does not read the directory yet. Failed writes are reported in list.
func NewKeeper(directory *datadir.Directory, electionTimeout time.Duration, list *problems.List) *Keeper {
	return &Keeper{directory: directory, problems: list, settings: oldcopy.Settings{
		MaxBoots:           maxBoots,
		ElectionTimeout:    raft.Duration(electionTimeout),
		GenerationInterval: raft.Duration(GenerationInterval),
		ReportInterval:     raft.Duration(ReportInterval),
	}}
}

// RecordLeases makes the history record for how long a leader's read lease may count on this server, so that a later
// boot with a shorter election timeout can still honour the lease. It must be called before [Keeper.Start].
func (k *Keeper) RecordLeases(timeout time.Duration) { k.leaseTimeout = timeout }

// RecordLogLimit sets [Contents.LogLimit]. It must be called before [Keeper.Start].
func (k *Keeper) RecordLogLimit(limit LogSize) { k.logLimit = limit }

// EarlierLease returns for how much longer a leader's lease may count on the timeout of an earlier boot. It is 0 unless
// that timeout was longer than the present election timeout.
func (k *Keeper) EarlierLease(now time.Time) time.Duration { return max(0, k.earlierUntil.Sub(now)) }

// Start reads the history, adds this boot, and waits until that is written. It returns an error that wraps [ErrOldCopy]
// if a peer has refused the directory before. isNew says that the log was created just now. Such a server has nothing
// to forget, so it need not wait for its peers before it is admitted.
func (k *Keeper) Start(now raft.Instant, identity raft.Identity, n *raft.Node, isNew bool) error {
	members, _ := n.Configuration()
	k.open(identity, members, isNew)
	var peers []raft.ID
	for slot, member := range members.Members {
		if !isNew && members.AllMembers()>>slot&1 == 1 && member.ID != identity.Self.ID {
			peers = append(peers, member.ID)
		}
	}
	if k.guard.Start(now, rand.Uint64()|1, oldcopy.LogOf(n), peers).Advance {
		_ = k.advance() // After a failure the guard asks for another try.
	}
	return k.Refused()
}

// open creates the guard from the file, or from an empty history if there is no readable file for this identity.
// Directories of releases up to 0.6.0 have no file. The records of peers that are no longer members are dropped.
func (k *Keeper) open(identity raft.Identity, members *raft.Configuration, isNew bool) {
	k.identity, k.file = identity, slotFile{directory: k.directory}
	found, err := k.file.loadForWriting()
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		k.problems.Logger().Warn("the file that detects disk rollback can't be read", "file", datadir.History, "error", err)
	}
	if err != nil || found.Identity != identity {
		found = Contents{}
	}
	k.earlierTimeout = found.LeaseTimeout
	if k.earlierTimeout > time.Duration(k.settings.ElectionTimeout) {
		k.earlierUntil = time.Now().Add(k.earlierTimeout)
	}
	if isNew {
		found.Committed, found.Disputed = 0, 0 // These indexes refer to a log that was removed.
	}
	found.Peers = slices.DeleteFunc(found.Peers, func(p oldcopy.Peer) bool { return members.Find(p.Member) == 0 })
	k.guard, k.refusal, k.disputed = oldcopy.NewGuard(k.settings, &found.State), found.Refusal, found.Disputed
}

// Advance writes the directory's next generation, when [oldcopy.Effects] ask for that. It blocks until the disk has
// finished. It also notices if the directory was removed, which [Keeper.Removed] then reports.
func (k *Keeper) Advance() {
	err := checkNotEmptied(k.directory)
	if err == nil {
		err = k.advance()
	}
	if errors.Is(err, fs.ErrNotExist) { // The log would not notice, since its open files can still be written.
		k.mutex.Lock()
		defer k.mutex.Unlock()
		k.removed = fmt.Errorf("server: %w: %w", ErrDirectoryRemoved, err)
	}
}

func (k *Keeper) advance() error {
	k.writing.Lock()
	defer k.writing.Unlock()
	err := k.write(k.guard.NextGeneration)
	var do oldcopy.Effects
	k.mutex.Lock()
	if err == nil {
		do = k.guard.Advanced()
	} else {
		k.guard.AdvanceFailed()
	}
	k.mutex.Unlock()
	if do.Save {
		_ = k.write(k.guard.State)
	}
	return err
}

// Save writes the file if the history has changed, and blocks until the disk has finished. A failure is reported in the
// server's list of problems.
func (k *Keeper) Save() {
	k.writing.Lock()
	defer k.writing.Unlock()
	_ = k.write(k.guard.State)
}

// write stores the state that the given method of the guard returns, unless the file has that state already. The caller
// has locked writing.
func (k *Keeper) write(state func() oldcopy.State) error {
	k.mutex.Lock()
	contents := Contents{State: state(), Identity: k.identity, Refusal: k.refusal, Disputed: k.disputed}
	k.mutex.Unlock()
	contents.LogLimit = k.logLimit
	contents.LeaseTimeout = k.leaseTimeout
	if k.EarlierLease(time.Now()) > 0 {
		contents.LeaseTimeout = k.earlierTimeout
	}
	text, err := json.Marshal(contents.stored())
	if err == nil && bytes.Equal(text, k.written) {
		return nil
	}
	if err == nil {
		err = k.file.write(text)
	}
	if err != nil {
		k.problems.Set(problems.UnwrittenHistory, "", datadir.History, err)
		return fmt.Errorf("%s can't be written: %w", datadir.History, err)
	}
	k.written = text
	k.problems.Clear(problems.UnwrittenHistory, "")
	return nil
}

// Disputed returns the index at which the server's data is disputed, or 0. See [Contents.Disputed].
func (k *Keeper) Disputed() raft.Index {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	return k.disputed
}

// SetDisputed sets the index at which the server's data is disputed, and saves it as [Keeper.Save] does.
func (k *Keeper) SetDisputed(index raft.Index) {
	k.mutex.Lock()
	k.disputed = index
	k.mutex.Unlock()
	k.Save()
}
