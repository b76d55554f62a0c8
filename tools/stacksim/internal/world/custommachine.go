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

// A customMachine stands for an application's own state machine. It wraps the key-value store, and checks that the server calls it
// as documented.
type customMachine struct {
	store             *kv.Store
	host              *Machine
	held              bool
	diverged          bool
	called            bool
	closed            bool
	concurrentQueries int           // concurrentQueries counts the calls of Config.Query that are in progress.
	preApplied        []batchResult // preApplied has the results of the batch's commands for which Apply has not been called yet.
}

type batchResult struct {
	index    raft.Index
	response []byte
	before   uint64 // before is the digest of the state before the command.
}

// A put whose value starts with LongestResponse gets a response of the maximum allowed size. A put whose value starts with
// TooLongResponse gets a response that is one byte longer.
const (
	LongestResponse = "M"
	TooLongResponse = "L"
)

// SlowQueryKey is the prefix of keys that are slow to query. The rest of the key is the duration, as in "costs/200ms".
const SlowQueryKey = "costs/"

func padResponse(c *model.Command, response []byte) []byte {
	for extra, prefix := range []string{LongestResponse, TooLongResponse} {
		if c.Kind == model.Put && strings.HasPrefix(c.Then[0].Value, prefix) {
			return slices.Concat(response, make([]byte, protocol.ResponseBytesMax+extra-len(response)))
		}
	}
	return response
}

// work simulates the duration of a call: it sleeps for the given percentage of Machine.StateMachineDelay, plus the duration more.
// The run fails if calls of work overlap, because the server must not call the state machine concurrently.
func (m *customMachine) work(percent int, more time.Duration) {
	m.expectIdle()
	m.called = true
	time.Sleep(m.host.StateMachineDelay*time.Duration(percent)/100 + more)
	m.called = false
}

func (m *customMachine) expectIdle() {
	if m.called || len(m.preApplied) > 0 {
		m.host.world.Fail(result.Invariants, "the state machine of %s is called during a call or a batch", m.host.Name)
	}
}

// Apply implements [statemachine.Machine]. It overwrites the command afterwards, to test that the service passes a copy, so that a
// state machine that wrongly modifies its argument can't corrupt the log.
func (m *customMachine) Apply(index raft.Index, command []byte) (response []byte) {
	m.enter("Apply")
	defer clear(command)
	if len(m.preApplied) > 0 && m.preApplied[0].index == index {
		response, m.preApplied = m.preApplied[0].response, m.preApplied[1:]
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
	_, version := m.host.world.RequiredVersions(new(model.Decode(command)))
	return max(1, version)
}

// Query implements [statemachine.Machine].
func (m *customMachine) Query(query []byte) []byte {
	m.enter("Query")
	panicIfAsked(string(query))
	if m.work(1, m.costOf(query)); m.host.StateMachineDelay > 0 && rand.N(40) == 0 {
		m.work(100, 0)
	}
	return m.store.Query(query)
}

// costOf returns how long a query for a [SlowQueryKey] takes, at most until World.SlowQueriesUntil, and increments
// World.SlowQueries. For an ordinary query, costOf returns 0.
func (m *customMachine) costOf(query []byte) time.Duration {
	_, text, isCostly := bytes.Cut(query, []byte(SlowQueryKey))
	if isCostly {
		m.host.world.SlowQueries++
	}
	cost, _ := time.ParseDuration(string(text)) // Parsing fails for an ordinary query, which then costs nothing.
	return min(cost, max(0, time.Until(m.host.world.SlowQueriesUntil)))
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

// digest returns the digest of the state after the last call of Apply, even if ExpectBatch has already executed later commands.
func (m *customMachine) digest() uint64 {
	if len(m.preApplied) > 0 {
		return m.preApplied[0].before
	}
	return m.storeDigest()
}

// storeDigest returns the store's digest. If the members begin with unequal copies of existing data, it returns 0 until the first
// write, because servers with different digests would refuse to form a cluster.
func (m *customMachine) storeDigest() uint64 {
	view, _ := probe.ViewOf(m.store).(kv.View)
	if m.host.world.Plan.Cluster.ExistingData == plan.UnequalCopies && view.Revision() == 1 {
		return 0
	}
	return m.store.Digest()
}

// A streamingMachine is a customMachine that also implements the optional methods Freeze, LoadFrom and Digest.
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

// A batcher adds ExpectBatch to a state machine. ExpectBatch executes a whole batch, and Apply then only returns the stored responses.
type batcher struct{ of *customMachine }

// ExpectBatch implements [hosting.Batcher].
func (b batcher) ExpectBatch(indexes []raft.Index, commands [][]byte) {
	b.of.enter("ExpectBatch")
	var preApplied []batchResult
	for i, index := range indexes {
		before := b.of.storeDigest()
		preApplied = append(preApplied, batchResult{index, slices.Clone(b.of.apply(index, commands[i])), before})
	}
	b.of.preApplied = preApplied
}
