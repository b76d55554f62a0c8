// Package history keeps the history of a data directory: it runs an [oldcopy.Guard] for the goroutines of a server,
// and stores its state in [datadir.History]. The rules are the guard's; this package adds the file and the messages.
//
// # Invariants
//
//   - Writes happen one at a time, and each takes the state after the previous one has ended. So the file never goes
//     back to an earlier generation.
//   - The guard is not locked during a write, so a disk that hangs stops only the callers that save.
//   - A write that fails is logged, and the server continues. The next write has all that it lacked.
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

// A server's [oldcopy.Settings].
const (
	GenerationInterval = 10 * time.Second
	ReportInterval     = time.Second
	maxBoots           = 256
)

// A Keeper keeps the history of one directory. Once it has started, any goroutine may call it.
type Keeper struct {
	directory *datadir.Directory
	problems  *problems.List
	settings  oldcopy.Settings
	identity  raft.Identity

	writing sync.Mutex // locked while the file is written, and before mutex
	file    slotFile
	written []byte // the history in the file

	mutex    sync.Mutex
	guard    oldcopy.Guard
	refusal  string // why the guard has refused the directory
	disputed raft.Index
	// A lease may count on this server for its timeout, or until earlierUntil for that of its previous start.
	leaseTimeout, earlierTimeout time.Duration
	earlierUntil                 time.Time
	removed                      error
}

// NewKeeper returns the keeper of a directory, which it does not read yet.
func NewKeeper(directory *datadir.Directory, electionTimeout time.Duration, list *problems.List) *Keeper {
	return &Keeper{directory: directory, problems: list, settings: oldcopy.Settings{
		MaxBoots:           maxBoots,
		ElectionTimeout:    raft.Duration(electionTimeout),
		GenerationInterval: raft.Duration(GenerationInterval),
		ReportInterval:     raft.Duration(ReportInterval),
	}}
}

// RecordLeases has the history remember for how long a leader's lease may count on this server. It precedes Start.
func (k *Keeper) RecordLeases(timeout time.Duration) { k.leaseTimeout = timeout }

// EarlierLease returns for how much longer a leader's lease may count on the timeout of an earlier start. It is 0 unless
// that timeout was longer than the present one.
func (k *Keeper) EarlierLease(now time.Time) time.Duration { return max(0, k.earlierUntil.Sub(now)) }

// Start adds this start to the history, or returns an error if a peer has refused the directory before. isNew: the log
// was created just now.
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
		_ = k.advance() // the guard tries again
	}
	return k.Refused()
}

// open reads the file, if there is one for this identity. Directories of programs up to 0.6.0 have none. Peers that are
// no longer members are dropped.
func (k *Keeper) open(identity raft.Identity, members *raft.Configuration, isNew bool) {
	k.identity, k.file = identity, slotFile{directory: k.directory}
	found, err := k.file.loadForWriting()
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		k.problems.Logger().Warn("the history of this directory can't be read", "file", datadir.History, "error", err)
	}
	if err != nil || found.Identity != identity {
		found = Contents{}
	}
	k.earlierTimeout = found.LeaseTimeout
	if k.earlierTimeout > time.Duration(k.settings.ElectionTimeout) {
		k.earlierUntil = time.Now().Add(k.earlierTimeout)
	}
	if isNew {
		found.Committed, found.Disputed = 0, 0 // they are of a log that was removed
	}
	found.Peers = slices.DeleteFunc(found.Peers, func(p oldcopy.Peer) bool { return members.Find(p.Member) == 0 })
	k.guard, k.refusal, k.disputed = oldcopy.NewGuard(k.settings, &found.State), found.Refusal, found.Disputed
}

// Advance carries out the effect of that name. It waits for the disk, and also notices if the directory was removed.
func (k *Keeper) Advance() {
	err := checkNotEmptied(k.directory)
	if err == nil {
		err = k.advance()
	}
	if errors.Is(err, fs.ErrNotExist) { // the log continues in files that have no names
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

// Save writes the file if anything has changed.
func (k *Keeper) Save() {
	k.writing.Lock()
	defer k.writing.Unlock()
	_ = k.write(k.guard.State)
}

// write stores a state of the guard. The caller has locked writing.
func (k *Keeper) write(state func() oldcopy.State) error {
	k.mutex.Lock()
	contents := Contents{State: state(), Identity: k.identity, Refusal: k.refusal, Disputed: k.disputed}
	k.mutex.Unlock()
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

// Disputed returns [Contents.Disputed].
func (k *Keeper) Disputed() raft.Index {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	return k.disputed
}

// SetDisputed stores [Contents.Disputed].
func (k *Keeper) SetDisputed(index raft.Index) {
	k.mutex.Lock()
	k.disputed = index
	k.mutex.Unlock()
	k.Save()
}
