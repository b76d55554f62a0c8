package server

import (
	"cmp"
	"encoding/json"
	"fmt"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/firststate"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// An originCheck keeps the creation of a cluster from discarding an initial member's data, as it would if the founder were
// empty or had another backup. Each initial member records what it has brought, and presents that in its handshakes:
//
//   - A server that has stored no entry yet stops if it meets a peer to which [firststate.Check] objects. A handshake
//     comes before its sender's messages, so such a server has neither voted for that peer nor received its state.
//   - Otherwise the server takes over the founder's origin, so that a late member need not meet the founder itself.
//
// Raft is not involved. The replicas of a custom state machine agree even without these checks, since all of them load
// the founder's snapshot.
type originCheck struct {
	*replica

	// brought describes the state machine's state at the start, if that was still its initial state.
	brought   firststate.Report
	hasWarned bool

	refusal error     // If it is not nil, the server ignores its peers' messages.
	stopAt  time.Time // The server then stops at this time. Until then it tells the peer its own origin.
}

// A storedOrigin is the content of the file [datadir.Origin].
type storedOrigin struct {
	Member raft.Identity `json:"member"` // A file of another member is left over from a failed bootstrap.
	firststate.Origin
}

// load reads the origin that this member has recorded. It is called before the core starts, and measures the state
// machine if that may still become the cluster's initial state, or be replaced by it.
func (o *originCheck) load() {
	var file storedOrigin
	if text, err := o.directory.Read(datadir.Origin); err == nil && json.Unmarshal(text, &file) == nil && file.Member == o.stored.Identity {
		o.origin = file.Origin
	}
	isEmpty := o.stored.Identity == raft.Identity{}
	if !o.isCustom || !isEmpty && (!o.isOpen() || o.origin.IsFounders) {
		return
	}
	var err error
	o.brought.Fingerprint, err = firststate.Measure(o.applier.SaveProgram)
	hosting.ReportPanic(o.config.problems, err)
	if err != nil {
		o.brought.Failure = cmp.Or(err.Error(), "an error without a text")
	} else {
		o.brought.Digest = o.applier.OwnDigest()
	}
	if !isEmpty {
		o.origin.State = o.brought.Size // The operator may have removed the data that was in the way.
	}
}

// record stores the origin of an initial member. It is called before the member's identity is stored.
func (o *originCheck) record(member *raft.Identity, own firststate.Origin) error {
	text, _ := json.Marshal(storedOrigin{*member, own}) // It has only numbers.
	if err := o.directory.Write(datadir.Origin, text); err != nil {
		return err
	}
	o.origin = own
	return nil
}

// isOpen reports whether this server is an initial member that has seen nothing of the cluster besides its own origin.
func (o *originCheck) isOpen() bool {
	if o.origin.Server == 0 || o.origin.Server != o.stored.Identity.Self.ID {
		return false
	}
	o.log.Stored(&o.stored)
	return o.stored.Last == o.stored.Snapshot.Index && o.stored.Snapshot.Term <= firststate.FoundingTerm
}

// meet compares a peer's origin with this server's own.
func (o *originCheck) meet(h *peers.Handshake) {
	if o.refusal == nil && o.isOpen() {
		o.compare(h)
	}
	o.warnOfLargerState(h.Info.Origin)
}

func (o *originCheck) compare(h *peers.Handshake) {
	theirs := h.Info.Origin
	o.refusal, o.stopAt = firststate.Check(o.origin, theirs), o.now.Add(o.config.ElectionTimeout)
	switch isInitial := o.stored.Snapshot.Configuration.Find(h.Identity.Self) != 0; {
	case o.refusal != nil:
	case !o.origin.IsFounders && o.brought.Failure != "" && o.applier.HasDatabase():
		// The size is unknown, and could not be compared later, when this server has stored the founder's snapshot.
		o.refusal = fmt.Errorf("the database is left as it is, because %w", o.brought.CheckSaved("this server"))
	case o.origin.IsFounders && isInitial && h.Newest < peers.FoundersProtocol:
		// Such members could elect a leader without the founder's state.
		o.refusal = fmt.Errorf("server %d runs an earlier release: create a cluster with one release on all servers", h.Identity.Self.ID)
	case theirs.IsFounders && !o.origin.IsFounders:
		_ = o.record(&o.stored.Identity, theirs) // After a failure, the next handshake tries again.
	}
}

// warnOfLargerState warns once if the founder's state is about to replace a state in memory that looks larger, though not
// by enough to refuse it. A database gets a backup instead.
func (o *originCheck) warnOfLargerState(theirs firststate.Origin) {
	isReplaced := o.refusal == nil && o.state.Applied == 0 && theirs.IsFounders && theirs.Backup == firststate.Backup{}
	if isReplaced && !o.hasWarned && !o.applier.HasDatabase() && o.brought.MayExceed(theirs.State) {
		o.hasWarned = true
		o.config.Logger.Warn("the cluster's initial state replaces this server's, which may hold more data", "bytes", o.brought.Bytes)
	}
}

func (o *originCheck) deadline() time.Time {
	if o.refusal == nil {
		return time.Time{}
	}
	return o.stopAt
}

// err returns why the server must stop now, or nil.
func (o *originCheck) err() error {
	if o.refusal == nil || o.now.Before(o.stopAt) {
		return nil
	}
	return fmt.Errorf("server: %w", o.refusal)
}

// FirstState implements [hosting.Server].
func (s ownedServer) FirstState() *firststate.Report { return &s.loop.originCheck.brought }
