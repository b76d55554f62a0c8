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
	// transaction commits wherever a real server must. The random commits of commitOneIn stand in for a server's timer.
	transaction hosting.Transaction
}

func (v *subjectRun) newDiskReplica(server int) *diskReplica {
	if before := v.disk.replicas[server]; before != nil {
		before.close()
	}
	r := &diskReplica{server: server, random: rand.New(rand.NewPCG(v.host.Now()+v.seed, uint64(server)))}
	r.diskMachine, r.commitOneIn = v.open(fmt.Sprint("server ", server)), 2<<r.random.IntN(4)
	r.transaction = hosting.Transaction{Program: r.program, Commit: func() error {
		r.commitAndCompare() // It reports a failure itself.
		return nil
	}}
	v.disk.replicas[server] = r
	return r
}

// Apply implements [statemachine.Machine].
func (r *diskReplica) Apply(index raft.Index, command []byte) []byte {
	v := r.run
	if first := v.stepAt(index); first.server == 0 && !v.failed {
		first.server, first.command = r.server, slices.Clone(command)
		v.advanceReference(index, first)
	}
	var response []byte
	_ = r.transaction.Apply(command, false, func() {
		response = r.apply(index, command)
		if want := v.applied[index].response; !v.failed && !bytes.Equal(response, want) {
			v.explainDifference(r.diskMachine,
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
	v, last := r.run, raft.Index(binary.LittleEndian.Uint64(from))
	v.recent.add(v.host, r.server, loaded, nil)
	r.commitAndCompare()
	for index := last; index > 0 && !v.failed; index-- {
		if v.applied[index].state != nil {
			v.restoreAndCompare(r.diskMachine, index)
			break
		}
	}
	for index, s := range v.commandsBetween(r.applied, last) {
		r.Apply(index, s.command)
	}
	return statemachine.Intact
}
