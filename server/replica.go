package server

import (
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/storage/wal"
	"github.com/driftless-raft/driftless/storage/wal/osfile"
)

// A replica is the core with its log and the owner of its state machine. The main loop and its parts work on it, in
// one goroutine at a time. It knows none of them.
type replica struct {
	config    *Config
	directory *datadir.Directory
	disk      disk
	log       *wal.Log
	driver    raft.Driver
	applier   *applier.Applier
	state     *applier.Metadata // the applier's
	diskWatch diskWatch
	spans     []*Span // for the tracer

	running bool                      // it belongs to a cluster and takes part
	now     time.Time                 // when the loop last woke up
	stored  raft.Stored               // as of the last call of log.Stored
	entries [raft.MaxBatch]raft.Entry // memory for reading and proposing
}

// complete gives the log the result of an operation.
func (r *replica) complete(done *osfile.Completion) {
	r.diskWatch.completed(done)
	r.log.Complete(done.Number, done.Err)
}

// isLogFull reports whether the log has no space for a command.
func (r *replica) isLogFull() bool {
	room := r.log.Room()
	return room.Entries == 0 || room.Bytes == 0
}

// logTakes reports whether the core would append some commands. It keeps the last entries in reserve.
func (r *replica) logTakes(commands, bytes int) bool {
	room := r.log.Room()
	return int(room.Entries) >= reservedEntries+commands && int(room.Bytes) >= bytes
}

// flushAll returns when the whole log is durable, the disk has failed, or the timeout has expired. nil: no timeout.
func (r *replica) flushAll(timeout <-chan time.Time) {
	for r.log.Flush(); r.log.Cause() == nil; r.log.Flush() {
		r.log.Stored(&r.stored)
		if durable, _ := r.log.Durable(); durable == r.stored.Written {
			return
		}
		select {
		case done := <-r.disk.Done():
			r.complete(&done)
		case <-timeout:
			return
		}
	}
}

// submitEndMarker gives the disk the end marker, without which damage during the downtime would pass for a torn write.
// The disk carries it out before it stops. Right after a start, the marker must wait for the log's repairs.
func (r *replica) submitEndMarker(timeout <-chan time.Time) {
	for r.log.WriteEndMarker(); r.log.NeedsEndMarker() && r.log.Room().Entries > 0; {
		select {
		case done := <-r.disk.Done():
			r.complete(&done)
		case <-timeout:
			return
		}
	}
}

// confirmLastBatch makes sure that no later start cuts off the log's last batch, before the core acknowledges its
// entries: see [wal.Open]. It writes the hard state again, because the log does not report when an end marker is
// durable.
func (r *replica) confirmLastBatch() error {
	if !r.log.NeedsEndMarker() {
		return nil
	}
	r.log.Write(&raft.Write{Number: r.stored.Written + 1, Kind: raft.WriteHardState, HardState: r.stored.HardState})
	r.flushAll(nil)
	return r.log.Cause()
}

// timeUntil returns the time until an instant of the core's clock, and at most an hour.
func (r *replica) timeUntil(deadline raft.Instant) time.Duration {
	now := r.config.host.clock.Now()
	return time.Duration(min(max(deadline, now)-now, raft.Instant(time.Hour)))
}
