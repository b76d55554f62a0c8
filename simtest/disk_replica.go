package simtest

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A diskReplica is the [statemachine.Durable] state machine of one simulated server. It commits at different commands
// than its peers do, and is compared with the reference after each commit. It implements [statemachine.Machine].
type diskReplica struct {
	*diskMachine

	server      int
	random      *rand.Rand
	commitOneIn int
	// transaction commits wherever a real server must. In addition, the replica commits after a command with a
	// probability of one in commitOneIn, which simulates a server's commit timer.
	transaction hosting.Transaction
}

func (r *subjectRun) newDiskReplica(server int) *diskReplica {
	if before := r.disk.replicas[server]; before != nil {
		before.close()
	}
	created := &diskReplica{server: server, random: rand.New(rand.NewPCG(r.host.Now()+r.seed, uint64(server)))}
	created.diskMachine = r.open(fmt.Sprint("server ", server))
	created.commitOneIn = 2 << created.random.IntN(4)
	created.transaction = hosting.Transaction{Program: created.program, Commit: func() error {
		created.commitAndCompare() // This call reports a failed commit to the run, so no error is returned.
		return nil
	}}
	r.disk.replicas[server] = created
	return created
}

// Apply implements [statemachine.Machine].
func (r *diskReplica) Apply(index raft.Index, command []byte) []byte {
	run := r.run
	if first := run.stepAt(index); first.server == 0 && !run.failed {
		first.server = r.server
		first.command = slices.Clone(command)
		run.advanceReference(index, first)
	}
	var response []byte
	_ = r.transaction.Apply(command, false, func() {
		response = r.apply(index, command)
		if want := run.applied[index].response; !run.failed && !bytes.Equal(response, want) {
			run.explainDifference(r.diskMachine,
				fmt.Sprintf("the response is %s instead of %s", quoteBytes(response), quoteBytes(want)))
		}
	})
	if r.random.IntN(r.commitOneIn) == 0 {
		_ = r.transaction.End()
	}
	return response
}

func (r *diskReplica) commitAndCompare() {
	if r.uncommitted {
		r.run.compareWithReference(r.diskMachine)
	}
}

// Query implements [statemachine.Machine].
func (r *diskReplica) Query(question []byte) []byte {
	r.commitAndCompare()
	answer := r.run.query(r.name, r.machine, question)
	r.run.askAgain(r.name, r.machine, question, answer)
	return answer
}

// SnapshotBytes implements [statemachine.Machine]. A snapshot in the simulated cluster holds only the index of the last
// command, so that the database may have any size.
func (r *diskReplica) SnapshotBytes() int { return binary.Size(r.applied) }

// Save implements [statemachine.Machine].
func (r *diskReplica) Save(into []byte) int {
	written, _ := binary.Encode(into, binary.LittleEndian, uint64(r.applied))
	return written
}

// Load implements [statemachine.Machine]. As in a recovery, it restores an earlier snapshot of the reference, and then
// applies the remaining commands.
func (r *diskReplica) Load(from []byte) statemachine.Damage {
	run := r.run
	last := raft.Index(binary.LittleEndian.Uint64(from))
	run.recent.add(run.host, r.server, loaded, nil)
	r.commitAndCompare()
	for index := last; index > 0 && !run.failed; index-- {
		if run.applied[index].state != nil {
			run.restoreAndCompare(r.diskMachine, index)
			break
		}
	}
	for index, s := range run.commandsBetween(r.applied, last) {
		r.Apply(index, s.command)
	}
	return statemachine.Intact
}
