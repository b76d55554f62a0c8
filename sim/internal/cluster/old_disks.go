package cluster

import (
	"slices"

	"github.com/driftless-raft/driftless/internal/oldcopy"
	device "github.com/driftless-raft/driftless/internal/sim/disk"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/fifo"
	"github.com/driftless-raft/driftless/sim/internal/membership"
	"github.com/driftless-raft/driftless/sim/internal/referencelog"
	"github.com/driftless-raft/driftless/sim/internal/storage"
)

// A DiskCopy is a copy of a server's whole disk at one moment. It includes the simulator's models of the disk's log
// (package referencelog), because they must be restored together with the disk.
type DiskCopy struct {
	member  raft.Member
	history oldcopy.State
	Members raft.MemberSet

	device           *device.Disk
	layout           storage.Layout
	written, durable referencelog.Log
	pending          []referencelog.Write
	pendingEntries   []referencelog.Entry
	number           uint64
	acknowledged     raft.Index
}

// CopyDisk copies a server's disk. The server may be running.
func (s *Server) CopyDisk() *DiskCopy {
	d := &s.Disk
	store := s.Disk.Wal
	check := &s.OldCopyCheck
	saved := &DiskCopy{
		member: s.Member, history: check.stored, Members: check.members,
		device: store.Device.Clone(store), layout: store.Layout,
		pending:        slices.Clone(d.Pending.Waiting()),
		pendingEntries: slices.Clone(d.PendingEntries.Waiting()),
		number:         d.Number,
		acknowledged:   d.Acknowledged,
	}
	saved.layout.Batches = slices.Clone(store.Layout.Batches)
	saved.written.CopyFrom(&d.WrittenLog)
	saved.durable.CopyFrom(&d.DurableLog)
	if s.Up {
		saved.Members = s.Cluster.slotsOf(&s.LastState.Configuration)
	}
	return saved
}

// EmptyDiskCopy returns a copy that stands for an empty disk. A server that is restarted from this copy wrongly keeps
// its member identity, and queries the members of its current configuration in the check for old copies.
func (s *Server) EmptyDiskCopy() *DiskCopy {
	return &DiskCopy{member: s.Member, Members: s.Cluster.slotsOf(&s.LastState.Configuration)}
}

// slotsOf returns the servers that are members of a configuration, with one bit for each Server.Slot.
func (c *Cluster) slotsOf(config *raft.Configuration) (set raft.MemberSet) {
	for rest := config.AllMembers(); rest != 0; rest &= rest - 1 {
		set |= 1 << (config.Members[membership.FirstSlot(rest)].ID - 1)
	}
	return set
}

// outdatedBy reports whether a peer remembers a later version (generation) of the store than the version in this copy.
func (d *DiskCopy) outdatedBy(peer *Server) bool {
	return peer.OldCopyCheck.guard.RecordOf(d.member).Generation.Count > d.history.History.Count
}

// maybeCopyDisk sometimes copies an undamaged disk, as an operator's backup would. The new copy replaces the previous
// copy.
func (s *Server) maybeCopyDisk() {
	if s.Cluster.Healed || !s.Intact() {
		return
	}
	store := s.Disk.Wal
	misdirected := store.MisdirectNext || store.Misdirected != (device.Location{})
	if !misdirected && s.Cluster.Decisions.Draw(3) == 2 {
		s.OldCopyCheck.DiskCopy = s.CopyDisk()
	}
}

// RestartFromDiskCopy stops a server, which will restart with an earlier copy of its disk. At first, only the state of
// the old-copy check is taken from the copy. When that check ends, the disk is either wiped or replaced with the copy.
// Until then, DiskLossPending treats the disk as lost.
func (s *Server) RestartFromDiskCopy(saved *DiskCopy) {
	check := &s.OldCopyCheck
	s.Halt()
	s.Disk.Crash()
	check.restored = saved
	check.stored = saved.history
	check.members = saved.Members
}

// RestoreDiskCopy replaces the disk's contents with a copy.
func (s *Server) RestoreDiskCopy(saved *DiskCopy) {
	d := &s.Disk
	store := s.Disk.Wal
	s.Cluster.Tracef(&s.Process, "starts on an old disk, although a peer knows a newer state")
	s.OldCopyCheck.restored = nil
	s.OldCopyCheck.DiskCopy = nil
	if saved.device == nil {
		d.Wipe()
		s.join()
		return
	}
	store.Device = saved.device
	store.Layout = saved.layout
	store.Misdirected = device.Location{}
	store.Stale = device.Location{}
	d.WrittenLog.CopyFrom(&saved.written)
	d.DurableLog.CopyFrom(&saved.durable)
	d.Pending = fifo.Queue[referencelog.Write]{Items: saved.pending}
	d.PendingEntries = fifo.Queue[referencelog.Entry]{Items: saved.pendingEntries}
	d.Number = saved.number
	d.Acknowledged = saved.acknowledged
	d.LostBodies = d.LostBodies[:0]
	d.Crash()
}

// replaceDisk does what an operator does with an old copy: it wipes the disk, and starts the server so that it can join
// as a new member.
func (s *Server) replaceDisk() {
	s.Wipe()
	s.Cluster.Unreplaced = true
	s.Start()
}
