package harness

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
)

const (
	clients  = 4
	sessions = 32
	// snapshotBytes is enough for the simulator's own state, the sessions and a recorder.
	snapshotBytes = 4096
	// chunksMax is the number of snapshot chunks that can be sent within a healed cluster's recovery deadline.
	chunksMax = 64
)

// simulate runs the simulated cluster of a seed, and returns a script of the calls that its servers made to their state
// machines. The state machines under test take no part in the simulation, so their commands and snapshots may have any
// size.
func simulate(seed uint64, command func(*rand.Rand) []byte) (script, error) {
	options := sim.OptionsFromSeed(seed, 0)
	options.Clients, options.Sessions, options.SnapshotBytes = clients, sessions, snapshotBytes
	options.ChunkBytes = max(options.ChunkBytes, snapshotBytes/chunksMax)
	c := &cluster{random: rand.New(rand.NewPCG(seed, 0)), disks: map[int]int{}, commands: map[int]bool{}, snapshots: map[int]int{}}
	if f := sim.RunWorkload(seed, options, c).Failure; f != nil {
		return script{}, fmt.Errorf("seed %d breaks the rule %s, which is an invariant of Raft and not of the state "+
			"machine. Please report it: %s", seed, f.Rule, f.What)
	}
	s := script{steps: c.steps}
	workload := rand.New(rand.NewPCG(seed, 1))
	for index := 1; index <= c.last; index++ {
		e := logEntry{id: index, command: c.commands[index]}
		if e.command {
			e.data = slices.Clone(command(workload))
		}
		s.log = append(s.log, e)
	}
	return s, nil
}

// A cluster records the steps of a simulated run. It implements [sim.Workload].
type cluster struct {
	random *rand.Rand
	steps  []step
	// commands is true at each log index that holds a command.
	commands map[int]bool
	// last is the highest index in commands.
	last int
	// snapshots maps the index of a command to the ID of the latest snapshot that ends with that command.
	snapshots map[int]int
	// newest is the highest index in snapshots.
	newest int
	// disks maps a simulated server to its number in the script. The number changes when the server gets a new disk.
	disks     map[int]int
	diskCount int
}

// Machine implements [sim.Workload].
func (c *cluster) Machine(server int) statemachine.Machine {
	if c.disks[server] != 0 {
		c.steps = append(c.steps, step{kind: crashStep, server: c.disks[server]})
	}
	if c.disks[server] == 0 || c.random.IntN(4) == 0 {
		c.diskCount++
		c.disks[server] = c.diskCount
	}
	memory := session.Memory{Slots: make([]session.TableEntry, sessions), Responses: make([]byte, sessions*session.CellBytes(0))}
	wrapped := new(session.Machine)
	wrapped.Format(&memory, &recorder{cluster: c, server: c.disks[server]})
	return wrapped
}

// Next implements [sim.Workload]. The command is a placeholder.
func (*cluster) Next(int) (body []byte, question bool) { return []byte{0}, false }

// Begin implements [sim.Workload].
func (*cluster) Begin(*sim.WorkloadRun) {}

// Answered implements [sim.Workload].
func (*cluster) Answered(int, []byte, bool) {}

// Lost implements [sim.Workload].
func (*cluster) Lost(int) {}

// Over implements [sim.Workload].
func (*cluster) Over(int) {}

// End implements [sim.Workload].
func (*cluster) End() {}

// A recorder stands in for the state machine of one simulated server, and records its calls as steps. Its only state is
// the index of its last command.
type recorder struct {
	*cluster
	server, index int
}

// Apply implements [statemachine.Machine].
func (r *recorder) Apply(index raft.Index, _ []byte) []byte {
	r.index = int(index)
	first := r.index > r.last
	r.commands[r.index], r.last = true, max(r.last, r.index)
	if n := len(r.steps) - 1; n >= 0 && r.steps[n].kind == applyStep && r.steps[n].server == r.server && r.random.IntN(4) != 0 {
		// Extending the previous step makes a batch.
		r.steps[n].id = r.index
	} else {
		r.steps = append(r.steps, step{applyStep, r.server, r.index})
	}
	if first && r.random.IntN(stragglerInterval) == 0 {
		r.feedStraggler()
	}
	return nil
}

// Query implements [statemachine.Machine].
func (*recorder) Query([]byte) []byte { return nil }

// SnapshotBytes implements [statemachine.Machine].
func (*recorder) SnapshotBytes() int { return 4 }

// Save implements [statemachine.Machine].
func (r *recorder) Save(into []byte) int {
	r.snapshot()
	binary.LittleEndian.PutUint32(into, uint32(r.index))
	return r.SnapshotBytes()
}

func (r *recorder) snapshot() {
	r.snapshots[r.index], r.newest = len(r.steps), max(r.newest, r.index)
	r.steps = append(r.steps, step{snapshotStep, r.server, len(r.steps)})
}

// Simulated servers rarely restore a snapshot into a state machine that already has data. Each script therefore has an
// extra follower, the straggler, which keeps falling behind. On average, it gets a snapshot every stragglerInterval
// commands.
const (
	// straggler is that follower's server number in the script.
	straggler         = 0
	stragglerInterval = 12
)

// feedStraggler gives the straggler the newest snapshot and some entries, and takes the next snapshot.
func (r *recorder) feedStraggler() {
	if r.newest > 0 {
		r.steps = append(r.steps,
			step{restoreStep, straggler, r.snapshots[r.newest]},
			step{applyStep, straggler, r.newest + r.random.IntN(r.index-r.newest+1)})
	}
	r.snapshot()
}

// Load implements [statemachine.Machine].
func (r *recorder) Load(from []byte) statemachine.Damage {
	r.index = int(binary.LittleEndian.Uint32(from))
	r.steps = append(r.steps, step{restoreStep, r.server, r.snapshots[r.index]})
	return statemachine.Intact
}
