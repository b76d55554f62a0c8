package server

import (
	"testing"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
)

func TestRecoveryOfADamagedLogPrefersItToASnapshotThatHasLess(t *testing.T) {
	for index, want := range map[raft.Index]string{0: "|ab", 2: "|ab", 4: "abc|"} {
		b := buildStore(t, membersOf("vvv")).
			add(raft.Entry{Data: applier.EncodeClusterVersion(protocol.DigestsFeatureLevel)}, commandEntry("a"), commandEntry("b")).letters("c").letters("d").damageBatch()
		snapshot := []byte("damaged")
		if index > 0 {
			snapshot = fixtures.SnapshotOf(b.stateAt(index))
		}
		if found, state, err := b.file(firstSnapshotName, snapshot).readForRecovery(); err != nil || state != want || found.Damage == nil {
			t.Errorf("a snapshot at %d: %q, %+v, %v; want %q", index, state, found, err, want)
		}
	}
}

func TestRecoveryPrefersADamagedLogToTheSnapshotThatItContinues(t *testing.T) {
	b := buildStore(t, membersOf("vvv")).letters("ab").snapshot(1).letters("c").letters("d").letters("e")
	_, offset, _, _ := b.log.Body(4)
	b.overwrite(offset/4096*4096-4096, make([]byte, 3*4096)).file("snapshot-0000000000000009", []byte("damaged"))
	if found, state, err := b.readForRecovery(); err != nil || found.Last < 2 || found.Damage == nil {
		t.Errorf("%q, %+v, %v", state, found, err)
	}
}
