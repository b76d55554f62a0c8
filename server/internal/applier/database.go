package applier

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A database is a [statemachine.Durable] machine, or nothing. It stores the rest of the replicated state with the
// machine's data, so that both are of the same entry after any crash.
//
// A table of sessions is too large to write with each commit. So record 0 has all of it, and each later record only
// its changes. A record has a recordHead, the metadata as in a snapshot, and then the sessions or their changes.
type database struct {
	machine statemachine.Durable // or nil
	state   *State
	failure error

	head      recordHead
	next      int           // the key of the next record
	spare     int           // bytes of changes after which the whole table is written again
	changes   []byte        // of sessions, since the last commit
	took      time.Duration // by the last commit. Commands get as long, or a slow database would leave them no time
	changedAt time.Time     // zero: all is committed
}

type recordHead struct {
	Version  uint32 // of the metadata
	Identity raft.Identity
	Chain    uint64 // random, and new with each record 0, so that leftovers under later keys are ignored
	Applied  raft.Index
}

const (
	recordsMax = 1024
	// A transaction that does not fill up ends after commitDelay.
	commitDelay = 10 * time.Millisecond
)

// note takes in an entry that was applied.
func (d *database) note(e *raft.Entry, response []byte) {
	if d.machine == nil {
		return
	}
	if d.changedAt.IsZero() {
		d.changedAt = time.Now()
	}
	if IsForProgram(e) {
		d.changes = d.state.hosted.Recorded().AppendChange(d.changes, e.Index, e.Data[CommandHeaderBytes:], response)
	}
}

// noteLoaded takes in that a snapshot has replaced the state, and with it the records.
func (d *database) noteLoaded() {
	if d.machine != nil {
		d.next, d.changedAt = 0, time.Now()
	}
}

func (d *database) isCommitted() bool { return d.changedAt.IsZero() }

func (d *database) deadline() time.Time {
	if d.isCommitted() {
		return time.Time{}
	}
	return d.changedAt.Add(max(commitDelay, d.took))
}

func (d *database) isDue() bool { return !d.isCommitted() && !time.Now().Before(d.deadline()) }

// commit stores all that is applied. After a failure the server must end.
func (d *database) commit() {
	if d.isCommitted() || d.failure != nil {
		return
	}
	sessions := d.changes
	d.spare -= len(d.changes)
	if d.next%recordsMax == 0 || d.spare < 0 {
		sessions = d.state.hosted.Recorded().AppendSessions(nil)
		d.next, d.spare, d.head.Chain = 0, len(sessions), rand.Uint64()
	}
	d.head.Version, d.head.Applied = d.state.format().Version, d.state.Applied
	record, _ := binary.Append(nil, binary.LittleEndian, &d.head) // Its size is fixed.
	record = append(d.state.appendMetadata(record, d.head.Version), sessions...)
	begun := time.Now()
	var err error
	d.state.standIn.call(func() { err = d.machine.Commit(strconv.Itoa(d.next), record) })
	d.took = time.Since(begun)
	if err != nil {
		d.failure = fmt.Errorf("server: the state machine can't commit entry %d: %w", d.head.Applied, err)
		return
	}
	d.next, d.changes, d.changedAt = d.next+1, d.changes[:0], time.Time{}
}

// resume continues from the records if they are this member's. Otherwise the snapshot must replace the database.
func (d *database) resume(stored *raft.Stored, distrusted bool) error {
	d.head.Identity = stored.Identity
	if d.machine == nil {
		return nil
	}
	first, rest, err := readRecord(d.machine, 0)
	switch isOwn := first.Identity == stored.Identity; {
	case err != nil || rest == nil:
		return err
	case stored.Snapshot.Index > 0 && (!isOwn || distrusted):
		return nil
	case first == recordHead{}:
		return errors.New("server: a recovery has used the state machine's database: give the server an empty database")
	case !isOwn:
		return fmt.Errorf("server: the state machine's database belongs to server %d of cluster %016x, and the data "+
			"directory does not: give it that server's directory, or empty both if you no longer need their data",
			first.Identity.Self.ID, first.Identity.Cluster)
	}
	load := d.state.hosted.Recorded().LoadSessions
	for key, head := 0, first; rest != nil && head.Chain == first.Chain; key++ {
		metadata := Metadata{Applied: head.Applied}
		if metadata.loadMetadata(rest, head.Version) != nil || load(rest.Bytes()) != statemachine.Intact {
			return fmt.Errorf("server: record %d in the state machine's database is damaged: delete the database", key)
		}
		metadata.Digest.State = d.state.hosted.Program.Digest()
		d.state.adopt(&metadata)
		load = d.state.hosted.Recorded().ReplayChanges
		head, rest, err = readRecord(d.machine, key+1)
		if err != nil {
			return err
		}
	}
	if d.state.Applied < stored.Snapshot.Index {
		d.state.Applied = 0 // The snapshot may have replaced the data already, and left the records.
	}
	return nil
}

// isForeign reports whether a stored snapshot will replace a database that has another member's records.
func (d *database) isForeign(stored *raft.Stored) bool {
	first, _, err := readRecord(d.machine, 0)
	return err == nil && stored.Snapshot.Index > 0 && first.Identity != stored.Identity
}

// readRecord returns a record, whose rest is nil if there is none.
func readRecord(from statemachine.Durable, key int) (head recordHead, rest *bytes.Buffer, err error) {
	record, err := from.Record(strconv.Itoa(key))
	if err == nil && len(record) > 0 {
		rest = bytes.NewBuffer(record)
		err = binary.Read(rest, binary.LittleEndian, &head)
	}
	if err == nil && head.Version > stateFormat.Version {
		err = errors.New("a newer binary has written it")
	}
	if err != nil {
		return head, nil, fmt.Errorf("server: record %d in the state machine's database can't be read: %w", key, err)
	}
	return head, rest, nil
}
