package server

import (
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

func TestRecoveryOfADamagedLogPrefersItToASnapshotThatHasLess(t *testing.T) {
	for index, want := range map[raft.Index]string{0: "|ab", 2: "|ab", 4: "abc|"} {
		b := buildStore(t, membersOf("vvv")).
			add(raft.Entry{Data: encodeClusterVersionCommand(digestClusterVersion)}, commandEntry("a"), commandEntry("b")).letters("c").letters("d").damageBatch()
		snapshot := []byte("damaged")
		if index > 0 {
			snapshot = snapshotOf(b.stateAt(index))
		}
		if found, state, err := b.file(firstSnapshotName, snapshot).readForRecovery(); err != nil || state != want || found.Damage == nil {
			t.Errorf("a snapshot at %d: %q, %+v, %v; want %q", index, state, found, err, want)
		}
	}
}
