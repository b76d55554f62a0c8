package cluster

import (
	"slices"

	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/raft"
	device "github.com/driftless-raft/driftless/sim/disk"
	"github.com/driftless-raft/driftless/sim/internal/fifo"
	"github.com/driftless-raft/driftless/sim/internal/membership"
	"github.com/driftless-raft/driftless/sim/internal/referencelog"
	"github.com/driftless-raft/driftless/sim/internal/storage"
)

// A DiskCopy is all that the disk of a server held at some time, with its reference logs.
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

// CopyDisk copies the disk of a server, whether it runs or not.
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

// EmptyDiskCopy is an empty disk on which the server joins with the incarnation that it had, and
// asks the members that the operator names.
func (s *Server) EmptyDiskCopy() *DiskCopy {
	return &DiskCopy{member: s.Member, Members: s.Cluster.slotsOf(&s.LastState.Configuration)}
}

// slotsOf are the slots of the servers that are members of a configuration.
func (c *Cluster) slotsOf(config *raft.Configuration) (set raft.MemberSet) {
	for rest := config.AllMembers(); rest != 0; rest &= rest - 1 {
		set |= 1 << (config.Members[membership.FirstSlot(rest)].ID - 1)
	}
	return set
}

// outdatedBy reports whether a peer has heard from a newer state of the store.
func (d *DiskCopy) outdatedBy(peer *Server) bool {
	return peer.OldCopyCheck.guard.RecordOf(d.member).Generation.Count > d.history.History.Count
}

// maybeCopyDisk has the operator copy a server's disk now and then, instead of the copy before.
func (s *Server) maybeCopyDisk() {
	if store := s.Disk.Wal; !s.Cluster.Healed && s.Intact() && !store.MisdirectNext &&
		store.Misdirected == (device.Location{}) && s.Cluster.Decisions.Draw(3) == 2 {
		s.OldCopyCheck.DiskCopy = s.CopyDisk()
	}
}

// RestartFromDiskCopy ends a server's process, if there is one, and has it start with an earlier
// copy of its disk. What is there now stays until it is known whether the server notices: until
// then the checks treat the disk as lost.
func (s *Server) RestartFromDiskCopy(saved *DiskCopy) {
	check := &s.OldCopyCheck
	s.Halt()
	s.Disk.Crash()
	check.restored = saved
	check.stored = saved.history
	check.members = saved.Members
}

// RestoreDiskCopy replaces the disk's contents by a copy.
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

// replaceDisk is what follows when a store is an old one: the operator empties the disk, and has the
// server admitted as another member.
func (s *Server) replaceDisk() {
	s.Wipe()
	s.Cluster.Unreplaced = true
	s.Start()
}
