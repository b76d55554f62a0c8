package server

import (
	"fmt"
	"time"

	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/pace"
	"github.com/driftless-raft/driftless/storage/wal"
	"github.com/driftless-raft/driftless/storage/wal/osfile"
)

// An Impairment is something that slows a server down, or keeps it from acknowledging writes.
type Impairment struct {
	// Kind is hung-disk, full-disk, slow-disk, slow-link, narrow-link, slow-machine or overload. Later releases may
	// have more.
	Kind string
	// Peer is the other end of a link.
	Peer raft.ID
	// Takes is the time of a sync, a round trip, or a turn of the state machine. It is 0 for other kinds.
	Takes time.Duration
}

const impairmentMemory = problems.ImpairmentMemory

// health decides what is slow or stuck at this server, and which members can acknowledge a write.
type health struct {
	*replica
	transport *transport
	leaders   *leaders
	snapshot  *snapshotTask
	fullLog   *fullLog
	throttle  *throttle

	checkedAt  time.Time
	transferAt time.Time     // no transfer before
	asked      []raft.Member // to lead, since the machine hangs

	matches    [raft.MaxMembers]raft.Index
	progressAt [raft.MaxMembers]time.Time // is when each peer last was not stalled.
}

func (h *health) diskHangs() bool {
	return h.diskWatch.Waited(h.now) >= max(h.config.stallTimeout()/2, 5*time.Second)
}

// machineHangs reports whether one call of the state machine has lasted so long that another server should lead.
func (h *health) machineHangs() bool {
	return h.applier.CallTime(h.now) >= max(h.config.stallTimeout(), 10*time.Second)
}

// transferIfMachineHangs has another server lead. One whose machine hangs, too, declines, so each is asked in turn.
func (h *health) transferIfMachineHangs() {
	if !h.machineHangs() || h.driver.Node().Role() != raft.Leader {
		h.asked = nil
		return
	}
	if !h.now.After(h.transferAt) {
		return
	}
	target := h.fullLog.transferTargetWithSpace(h.asked...)
	if target == (raft.Member{}) { // Commands are refused during a transfer, so the next round waits.
		h.asked, h.transferAt = nil, h.now.Add(h.config.stallTimeout()/2)
		return
	}
	h.asked, h.transferAt = append(h.asked, target), h.now.Add(h.config.ElectionTimeout+h.config.Heartbeat)
	h.driver.Transfer(target)
}

// declines reports whether a message would help this server to lead while its machine hangs.
func (h *health) declines(m *raft.Message) bool {
	return (m.Kind == raft.TimeoutNow || m.Kind == raft.PreVoteReply && !m.Reject) && h.machineHangs()
}

// diskIsFull reports whether the disk keeps the log from taking the longest command, and no snapshot is about to help.
func (h *health) diskIsFull() bool {
	return h.snapshot.lacksSpace() && !h.logTakes(1, h.config.CommandBytes) && !h.snapshot.willFreeSpace()
}

// impairments returns this server's own, from its list of problems.
func (h *health) impairments() (found []Impairment) {
	h.report()
	present := h.config.problems.Present()
	for _, kind := range protocol.Impairments {
		for i := range present {
			if p := &present[i]; p.Kind.Name == kind {
				peer, _ := p.Fact("peer").(raft.ID)
				takes, _ := p.Fact("takes").(time.Duration)
				found = append(found, Impairment{kind, peer, takes})
			}
		}
	}
	return found
}

// reportIfDue is report, once in an election timeout.
func (h *health) reportIfDue() {
	if h.now.Sub(h.checkedAt) >= h.config.ElectionTimeout {
		h.checkedAt = h.now
		h.report()
		h.reportReplication()
	}
}

// reportReplication lists the voters that answer this leader, and still store nothing. A server that is down has its
// own signs, and a learner may be receiving a large snapshot.
func (h *health) reportReplication() {
	var stalled []problems.Problem
	n := h.driver.Node()
	members, _ := n.Configuration()
	for slot, peer := range members.Members {
		answers := members.Voters>>slot&1 == 1 && peer != n.Self() && h.leaders.hears(peer.ID)
		hasEntries := n.Match(slot) >= h.stored.Base // Otherwise it needs a snapshot, which the status tells.
		if match := n.Match(slot); !answers || !hasEntries || match != h.matches[slot] || !h.isStalled(slot, peer) {
			h.matches[slot], h.progressAt[slot] = match, h.now
		} else if h.now.Sub(h.progressAt[slot]) >= h.config.stallTimeout()/2 {
			stalled = append(stalled, problems.Problem{Subject: fmt.Sprint(peer.ID), Facts: []any{peer.ID}})
		}
	}
	h.config.problems.Replace(problems.StalledReplication, stalled...)
}

// report brings the impairments on the list of problems up to date.
func (h *health) report() {
	found := map[string][]problems.Problem{}
	add := func(holds bool, kind string, peer raft.ID, takes time.Duration) {
		if holds {
			facts := []any{kind, peer, takes.Round(time.Millisecond)}
			found[kind] = append(found[kind], problems.Problem{Subject: fmt.Sprint(peer), Facts: facts})
		}
	}
	disk, machine := h.diskWatch.Slowness(h.now), h.applier.SlowTurns().Slowness(h.now)
	add(h.diskHangs(), protocol.HungDisk, 0, disk)
	add(h.diskIsFull(), protocol.FullDisk, 0, 0)
	add(disk > 0 && !h.diskHangs(), protocol.SlowDisk, 0, disk)
	for _, member := range h.transport.members.Members {
		if link := h.transport.byPeer[member.ID]; link != nil {
			path := link.Path(h.now)
			add(path.Slow, protocol.SlowLink, member.ID, path.RoundTrip)
			add(path.Narrow, protocol.NarrowLink, member.ID, 0)
		}
	}
	add(machine > 0, protocol.SlowMachine, 0, machine)
	add(h.now.Sub(h.throttle.shedAt) < impairmentMemory, protocol.Overload, 0, 0)
	for _, kind := range protocol.Impairments {
		h.config.problems.Replace(problems.Named(kind), found[kind]...)
	}
}

// Problems implements [hosting.Server].
func (s ownedServer) Problems() *problems.List { return s.config.problems }

// isStalled reports whether the member in a slot is known to acknowledge no writes, even if it answers. Only a leader
// knows that of others.
func (h *health) isStalled(slot int, member raft.Member) bool {
	n := h.driver.Node()
	if member == n.Self() {
		return h.diskHangs() || h.diskIsFull() || h.machineHangs()
	}
	behind := n.Match(slot) < n.Last() && time.Duration(n.Lag(slot)) >= h.config.stallTimeout()
	return behind || n.Role() == raft.Leader && h.fullLog.peers.fullFor(member, h.now, h.config.ElectionTimeout)
}

// A diskWatch measures the operations of a disk, also those that never end.
type diskWatch struct {
	pace.Meter
	disk      wal.Executor
	submitted uint64 // the number of the last one
}

func newDiskWatch(d wal.Executor) diskWatch {
	return diskWatch{Meter: pace.Meter{Memory: time.Minute}, disk: d}
}

// Submit implements [wal.Executor].
func (w *diskWatch) Submit(o wal.Operation) {
	w.submitted = o.Number
	w.Begin(time.Now())
	w.disk.Submit(o)
}

func (w *diskWatch) completed(done *osfile.Completion) {
	now := time.Now()
	if done.Synced > 0 {
		w.Add(now, done.Synced)
	}
	w.Idle()
	if done.Number < w.submitted {
		w.Begin(now)
	}
}
