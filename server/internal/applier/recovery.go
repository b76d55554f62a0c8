package applier

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A recovery commits under keys that no server continues from, since record 0 is missing or of another chain. Its records
// begin with an empty recordHead.
const (
	firstStateKey = 1 // the machine's snapshot before any command follows
	recoveryKey   = 2
)

// A first state above firstStateBytesMax might not fit into a transaction. Its record is then unsavedFirstState.
const firstStateBytesMax = 1 << 20

var unsavedFirstState = recordHead{Applied: 1}

// Recover is [State.Apply] for a recovery, which has no server to commit for it.
func (s *State) Recover(e *raft.Entry) error {
	if !IsForProgram(e) {
		s.Apply(e)
		return nil
	}
	return uncommitted(e.Index, s.recovered.Apply(e.Data, false, func() { s.Apply(e) }))
}

// CommitRecovered lets queries and snapshots see all that a recovery has applied.
func (s *State) CommitRecovered() error { return uncommitted(s.Applied, s.recovered.End()) }

func (s *State) commitRecovered() error {
	return s.hosted.Program.Database.Commit(strconv.Itoa(recoveryKey), emptyHead())
}

// uncommitted explains the error of a commit, unless it is nil.
func uncommitted(index raft.Index, err error) error {
	if err != nil {
		return fmt.Errorf("entry %d can't be committed: %w", index, err)
	}
	return nil
}

// PrepareRecovery deals with a database that a server or a recovery has used. If a snapshot replaces its data, no server
// must continue from its records. Otherwise it is refused, since it would get its commands twice.
// Call it again after the load, since a snapshot of the whole database brings a server's records along.
func (s *State) PrepareRecovery(hasSnapshot bool) error {
	database := s.hosted.Program.Database
	if database == nil {
		return nil
	}
	switch isUsed, err := hasRecords(database); {
	case err != nil || !isUsed:
		return err
	case hasSnapshot:
		return database.Commit("0", emptyHead())
	}
	return errors.New("the state machine's database was used before: recover into an empty one")
}

// hasRecords reports whether there is a database that a server or a recovery has used.
func hasRecords(database statemachine.Durable) (bool, error) {
	if database == nil {
		return false, nil
	}
	for _, key := range []int{0, recoveryKey} {
		if _, rest, err := readRecord(database, key); rest != nil || err != nil {
			return rest != nil, err
		}
	}
	return false, nil
}

func emptyHead() []byte { return make([]byte, binary.Size(recordHead{})) }

// returnToFirstState undoes the commits of a recovery that was interrupted, and prepares for that to happen again.
func (s *State) returnToFirstState() error {
	p := s.hosted.Program
	if p.Database == nil {
		return nil
	}
	head, first, err := readRecord(p.Database, firstStateKey)
	if err != nil {
		return err
	}
	if head == unsavedFirstState {
		return errors.New("an interrupted recovery can't be undone, so give the server its first database again")
	}
	if first != nil && head == (recordHead{}) {
		if damage, err := p.Load(first); damage != statemachine.Intact {
			return errors.Join(fmt.Errorf("an interrupted recovery can't be undone, so delete the database: %v", damage), err)
		}
	}
	record := bytes.NewBuffer(emptyHead())
	if s.first.Bytes > firstStateBytesMax && !p.CommitsEach { // Released programs with that option have always saved it.
		marker, _ := binary.Append(nil, binary.LittleEndian, unsavedFirstState) // Its size is fixed.
		return p.Database.Commit(strconv.Itoa(firstStateKey), marker)
	}
	if err := p.Save(record); err != nil {
		return err
	}
	return p.Database.Commit(strconv.Itoa(firstStateKey), record.Bytes())
}
