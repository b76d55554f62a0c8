//go:build unix && driftless_board

package lockstep_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// measuredBoard is the Cortex-M3 whose clock counts instructions under emulation.
const measuredBoard = "emcraft-sf2"

// steps are how many instructions the steps of the core took, by what they were given.
type steps map[string][]uint64

func (s steps) add(input raft.InputKind, message raft.MessageKind, instructions uint64) {
	name := inputs[input]
	if input == raft.Receive {
		name = messages[message]
	}
	s[name] = append(s[name], instructions)
}

// The names of inputs and messages, as budget.json has them.
var (
	inputs = [...]string{
		raft.Tick: "tick", raft.Propose: "propose", raft.Change: "change", raft.Transfer: "transfer", raft.Read: "read",
		raft.Failed: "failed", raft.Persisted: "persisted", raft.EntriesSent: "sent", raft.Compact: "compact", raft.SnapshotChecked: "checked",
		raft.PeerLost: "peer lost",
	}
	messages = [...]string{
		raft.PreVote: "receive PreVote", raft.PreVoteReply: "receive PreVoteReply", raft.Vote: "receive Vote", raft.VoteReply: "receive VoteReply",
		raft.Append: "receive Append", raft.AppendReply: "receive AppendReply",
		raft.Heartbeat: "receive Heartbeat", raft.HeartbeatReply: "receive HeartbeatReply",
		raft.SnapshotChunk: "receive SnapshotChunk", raft.SnapshotReply: "receive SnapshotReply", raft.TimeoutNow: "receive TimeoutNow",
		raft.ReadIndex: "receive ReadIndex", raft.ReadIndexReply: "receive ReadIndexReply",
		raft.FetchEntry: "receive Fetch", raft.FetchEntryReply: "receive FetchReply",
	}
)

// check prints the table and compares the longest step of each kind with budget.json.
func (s steps) check(t *testing.T) {
	t.Helper()
	content, err := os.ReadFile("budget.json")
	if err != nil {
		t.Fatal(err)
	}
	var budget struct {
		Instructions map[string]uint64 `json:"instructions_per_step"`
	}
	if err := json.Unmarshal(content, &budget); err != nil {
		t.Fatalf("budget.json: %v", err)
	}
	var table strings.Builder
	fmt.Fprintf(&table, "| step | steps | median | most | budget |\n|---|---:|---:|---:|---:|\n")
	for _, name := range slices.Sorted(maps.Keys(s)) {
		taken := slices.Sorted(slices.Values(s[name]))
		most := taken[len(taken)-1]
		fmt.Fprintf(&table, "| %s | %d | %d | %d | %d |\n", name, len(taken), taken[len(taken)/2], most, budget.Instructions[name])
		if most > budget.Instructions[name] {
			t.Errorf("a step of kind %q takes %d instructions, more than its budget of %d (embedded/internal/lockstep/budget.json)", name, most, budget.Instructions[name])
		}
	}
	for name := range budget.Instructions {
		if len(s[name]) == 0 {
			t.Errorf("no step of kind %q was measured, which has a budget", name)
		}
	}
	t.Logf("instructions of a Cortex-M3 for each step of the core\n%s", table.String())
}
