package world

import (
	"bytes"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// A customMachine is a program's own state machine. It has a store inside, and checks that it is called as documented.
type customMachine struct {
	store         *kv.Store
	host          *Machine
	held          bool
	diverged      bool
	called        bool
	closed        bool
	queriesBeside int       // that the service has begun, and that have not returned
	ahead         []batched // the rest of a batch
}

type batched struct {
	index    raft.Index
	response []byte
	before   uint64 // the digest
}

// A put whose value begins with one of these gets the longest response that a client can have, or a longer one.
const (
	LongestResponse = "M"
	TooLongResponse = "L"
)

// CostlyKey begins the keys whose reads take as long as their rest says.
const CostlyKey = "costs/"

func padResponse(c *model.Command, response []byte) []byte {
	for extra, prefix := range []string{LongestResponse, TooLongResponse} {
		if c.Kind == model.Put && strings.HasPrefix(c.Then[0].Value, prefix) {
			return slices.Concat(response, make([]byte, protocol.ResponseBytesMax+extra-len(response)))
		}
	}
	return response
}

// work takes a share of the machine's delay and some more time, during which no other call may begin.
func (m *customMachine) work(percent int, more time.Duration) {
	m.expectIdle()
	m.called = true
	time.Sleep(m.host.MachineDelay*time.Duration(percent)/100 + more)
	m.called = false
}

func (m *customMachine) expectIdle() {
	if m.called || len(m.ahead) > 0 {
		m.host.world.Fail(result.Invariants, "the state machine of %s is called during a call or a batch", m.host.Name)
	}
}

// Apply implements [statemachine.Machine]. It overwrites the command, as a machine of a service may.
func (m *customMachine) Apply(index raft.Index, command []byte) (response []byte) {
	m.enter("Apply")
	defer clear(command)
	if len(m.ahead) > 0 && m.ahead[0].index == index {
		response, m.ahead = m.ahead[0].response, m.ahead[1:]
		return response
	}
	return m.apply(index, command)
}

func (m *customMachine) apply(index raft.Index, command []byte) []byte {
	m.work(1, m.host.ApplyDelay)
	return padResponse(new(model.Decode(command)), m.store.Apply(index, command))
}

// Version implements [statemachine.Versioned].
func (m *customMachine) Version() uint32 {
	m.enter("Version")
	if m.host.world.Plan.Cluster.Versioned && !m.held {
		return 2
	}
	return 1
}

// Needs implements [statemachine.Versioned].
func (m *customMachine) Needs(command []byte) uint32 {
	m.enter("Needs")
	_, version := m.host.world.Needs(new(model.Decode(command)))
	return max(1, version)
}

// Query implements [statemachine.Machine].
func (m *customMachine) Query(question []byte) []byte {
	m.enter("Query")
	panicIfAsked(string(question))
	if m.work(1, m.costOf(question)); m.host.MachineDelay > 0 && rand.N(40) == 0 {
		m.work(100, 0)
	}
	return m.store.Query(question)
}

// costOf returns how long a question takes, and counts a costly one.
func (m *customMachine) costOf(question []byte) time.Duration {
	_, text, isCostly := bytes.Cut(question, []byte(CostlyKey))
	if isCostly {
		m.host.world.CostlyQueries++
	}
	cost, _ := time.ParseDuration(string(text)) // Most questions have none.
	return min(cost, max(0, time.Until(m.host.world.CostlyUntil)))
}

// SnapshotBytes implements [statemachine.Machine].
func (m *customMachine) SnapshotBytes() int {
	m.enter("SnapshotBytes")
	return m.stamped(m.store).SnapshotBytes()
}

// Save implements [statemachine.Machine].
func (m *customMachine) Save(into []byte) int {
	m.enter("Save")
	m.work(100, 0)
	return m.stamped(m.store).Save(into)
}

// Load implements [statemachine.Machine].
func (m *customMachine) Load(from []byte) statemachine.Damage {
	m.enter("Load")
	m.work(100, 0)
	return m.load(bytes.NewReader(from))
}

// digest leaves out the commands of a batch that Apply has not been called for.
func (m *customMachine) digest() uint64 {
	if len(m.ahead) > 0 {
		return m.ahead[0].before
	}
	return m.storeDigest()
}

// storeDigest leaves out unequal copies of the existing data, because servers whose digests differ form no cluster.
func (m *customMachine) storeDigest() uint64 {
	view, _ := probe.ViewOf(m.store).(kv.View)
	if m.host.world.Plan.Cluster.ExistingData == plan.UnequalCopies && view.Revision() == 1 {
		return 0
	}
	return m.store.Digest()
}

// A streamingMachine also has the optional methods.
type streamingMachine struct{ *customMachine }

// Freeze implements [statemachine.Freezer].
func (m *streamingMachine) Freeze() statemachine.State {
	m.enter("Freeze")
	m.expectIdle()
	return m.stamped(m.store.Freeze())
}

// LoadFrom implements [statemachine.StreamLoader].
func (m *streamingMachine) LoadFrom(from io.Reader) statemachine.Damage {
	m.enter("Load")
	m.work(100, 0)
	return m.load(from)
}

// Digest implements [statemachine.Digester].
func (m *streamingMachine) Digest() uint64 {
	m.enter("Digest")
	if m.diverged {
		return ^m.digest()
	}
	return m.digest()
}

// A batcher lets a machine carry out several commands at once.
type batcher struct{ of *customMachine }

// ExpectBatch implements [hosting.Batcher].
func (b batcher) ExpectBatch(indexes []raft.Index, commands [][]byte) {
	b.of.enter("ExpectBatch")
	var ahead []batched
	for i, index := range indexes {
		before := b.of.storeDigest()
		ahead = append(ahead, batched{index, slices.Clone(b.of.apply(index, commands[i])), before})
	}
	b.of.ahead = ahead
}
