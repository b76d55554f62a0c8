package server

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/server/internal/divergence"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/wal"
)

const (
	firstSegmentName  = "log-0000000000000001"
	firstSnapshotName = "snapshot-0000000000000002" // the identity has used number 1
)

// readForRecovery returns what ReadForRecovery finds, and the machine's state: with a bar where the committed entries end.
func (b *storeBuilder) readForRecovery() (*RecoveredData, string, error) {
	b.t.Helper()
	b.close()
	machine := new(fixtures.Letters)
	found, err := b.settings.ReadForRecovery(machine, func() { machine.Text += "|" })
	directory, locked := b.files.openLog(b.path)
	mustSucceed(b.t, locked)
	mustSucceed(b.t, directory.Close())
	return found, machine.Text, err
}

// overwrite closes the log, and replaces bytes of its first segment.
func (b *storeBuilder) overwrite(offset uint64, content []byte) *storeBuilder {
	b.close()
	segment, err := b.files.read(filepath.Join(b.path, firstSegmentName))
	mustSucceed(b.t, err)
	copy(segment[offset:], content)
	return b.file(firstSegmentName, segment)
}

// damageEntry changes the data of an entry.
func (b *storeBuilder) damageEntry(index raft.Index) *storeBuilder {
	_, offset, _, _ := b.log.Body(index)
	return b.overwrite(offset, []byte{0xff})
}

// damagedBatchAt is the offset of the batch after the identity, the term and one batch of entries.
const damagedBatchAt = (2 + 2 + 3) * 4096

// damageBatch erases both headers of the second batch of entries.
func (b *storeBuilder) damageBatch() *storeBuilder {
	return b.overwrite(damagedBatchAt, make([]byte, 3*4096))
}

func (b *storeBuilder) removeSegments() *storeBuilder {
	b.close()
	mustSucceed(b.t, b.files.Remove(filepath.Join(b.path, firstSegmentName)))
	mustSucceed(b.t, b.files.Remove(filepath.Join(b.path, "log-0000000000000002")))
	return b
}

// letterSnapshot returns the snapshot of a fixtures.Letters.
func letterSnapshot(text string) []byte {
	return fixtures.SnapshotOf(applier.NewState(&fixtures.Letters{Text: text}))
}

func TestRecoveryAppliesAllEntriesAndSaysWhichAreCommitted(t *testing.T) {
	three := func() *storeBuilder { return buildStore(t, membersOf("vvv")) }
	for _, c := range []struct {
		store *storeBuilder
		state string
		want  RecoveredData
	}{
		{three().letters("abc").hardState(2, 0).letters("d").hardState(3, 2), "ab|cd", RecoveredData{Term: 3, Last: 4, LastTerm: 2, AppliedTerm: 2, Committed: 2, Applied: 4}},
		{three().letters("ab").hardState(1, 2), "ab|", RecoveredData{Term: 1, Last: 2, LastTerm: 1, AppliedTerm: 1, Committed: 2, Applied: 2}},
		{three().letters("abc").snapshot(2), "ab|c", RecoveredData{Term: 1, Snapshot: 2, Last: 3, LastTerm: 1, AppliedTerm: 1, Committed: 2, Applied: 3}},
		{three().letters("ab").snapshot(2), "ab|", RecoveredData{Term: 1, Snapshot: 2, Last: 2, LastTerm: 1, AppliedTerm: 1, Committed: 2, Applied: 2}},
		{three().letters("abc").hardState(1, 1).damageEntry(2), "a|", RecoveredData{Term: 1, Last: 3, LastTerm: 1, AppliedTerm: 1, Committed: 1, Applied: 1}},
		{three().letters("abc").hardState(1, 3).damageEntry(2), "a|", RecoveredData{Term: 1, Last: 3, LastTerm: 1, AppliedTerm: 1, Committed: 3, Applied: 1}},
		{three().letters("a").file(firstSnapshotName, letterSnapshot("left over")), "|a", RecoveredData{Term: 1, Last: 1, LastTerm: 1, AppliedTerm: 1, Applied: 1}},
		{three().letters("a").overwrite(damagedBatchAt+2*4096, []byte("torn")), "|a", RecoveredData{Term: 1, Last: 1, LastTerm: 1, AppliedTerm: 1, Applied: 1, TornBytes: 4}},
	} {
		c.want.Identity = identityOfServer1
		if c.want.Snapshot == 0 {
			c.want.Warning = errNoSnapshot
		}
		if found, state, err := c.store.readForRecovery(); err != nil || *found != c.want || state != c.state {
			t.Errorf("%q, %+v, %v; want %q, %+v", state, found, err, c.state, c.want)
		}
	}
}

func TestRecoveryInfersCommittedEntriesFromConfigurations(t *testing.T) {
	alone, three, joint, learner := membersOf("v"), membersOf("vvv"), membersOf("vvv"), membersOf("lv")
	joint.Voters, joint.Outgoing = 0b001, 0b111
	for name, c := range map[string]struct {
		store  *storeBuilder
		state  string
		warned bool
	}{
		"the only voter":     {store: buildStore(t, alone).letters("a").configure(alone).letters("b"), state: "ab|"},
		"no longer alone":    {store: buildStore(t, alone).letters("a").configure(three), state: "|a"},
		"not always alone":   {store: buildStore(t, three).letters("a").configure(joint).letters("b").configure(alone), state: "a|b"},
		"with outgoing ones": {store: buildStore(t, joint).letters("a"), state: "|a"},
		"a learner":          {store: buildStore(t, learner).letters("a"), state: "|a"},
		"not added yet":      {store: buildStore(t, new(raft.Configuration)).letters("a"), state: "|a", warned: true},
	} {
		found, state, err := c.store.readForRecovery()
		if err != nil || state != c.state || strings.Contains(fmt.Sprint(found.Warning), "its server was removed from the cluster") != c.warned {
			t.Errorf("%s: %q, %+v, %v; want %q", name, state, found, err, c.state)
		}
	}
}

func TestRecoveryNamesTheGravestReasonToDistrustADirectory(t *testing.T) {
	const behind = `"peers":[{"index":3},{"index":1}]`
	member := buildStore(t, membersOf("vvv")).letters("ab").snapshot(1)
	removed := buildStore(t, new(raft.Configuration)).letters("ab")
	for _, c := range []struct {
		store   *storeBuilder
		history string
		differs []byte
		want    string
	}{
		{member, `{"cluster":7,"peers":[{"index":2}]}`, nil, "<nil>"},
		{buildStore(t, membersOf("vvv")).letters("ab"), `{"cluster":7}`, nil, errNoSnapshot.Error()},
		{member, `{"cluster":8,` + behind + `}`, nil, "<nil>"},
		{member, `{"cluster":7,"committed":2}`, nil, "<nil>"},
		{member, `{"cluster":7,"committed":3}`, nil, "its log has lost its end: history.json says that it had the committed entry 3, and it ends at 2"},
		{member, `damaged`, []byte("damaged"), "<nil>"},
		{member, `{"cluster":7,` + behind + `}`, nil, "it had fallen behind: other servers had committed entries up to 3, and its last is 2"},
		{removed, `{"cluster":7,` + behind + `}`, new(divergence.IndexDigest).Encode(nil), "its data differed from that of a majority"},
		{removed, `{"cluster":7,"refused":"why"}`, new(divergence.IndexDigest).Encode(nil), "it is an old copy: why"},
	} {
		found, _, err := c.store.file(datadir.History, []byte(c.history)).file(datadir.Mismatch, c.differs).readForRecovery()
		if err != nil || fmt.Sprint(found.Warning) != c.want {
			t.Errorf("with %s: %+v, %v; want %s", c.history, found, err, c.want)
		}
	}
}

func TestRecoveryOfADamagedLogKeepsWhatIsBeforeOrTheNewestSnapshot(t *testing.T) {
	batches := func() *storeBuilder { return buildStore(t, membersOf("vvv")).letters("ab").letters("c").letters("d") }
	inBatch := fmt.Sprintf("%s at offset %d: expected a valid copy of a batch header, found none", firstSegmentName, damagedBatchAt)
	for _, c := range []struct {
		store         *storeBuilder
		state, damage string
		last          raft.Index
	}{
		{batches().damageBatch(), "|ab", inBatch, 2},
		{batches().snapshot(3).damageBatch(), "abc|", inBatch, 0},
		{batches().file("log-0000000000000004", make([]byte, builtSegmentBytes)), "|abcd", "log-0000000000000004 at offset 0", 4}, // the third is lost
		{batches().snapshot(3).file(firstSnapshotName, letterSnapshot("xyz")), "xyz|", firstSnapshotName + " at offset 0: expected bytes of digest", 0},
		{
			buildStore(t, membersOf("vvv")).letters("ab").snapshot(2).letters("c").letters("d").overwrite(damagedBatchAt+4*4096, make([]byte, 3*4096)).
				file(firstSnapshotName, letterSnapshot("xy")),
			"xy|", firstSegmentName, 0, // the first damage is reported
		},
		{
			batches().removeSegments().file(firstSnapshotName, letterSnapshot("old")).file("snapshot-0000000000000003", letterSnapshot("new")).
				file("snapshot-0000000000000004", []byte("damaged")).file("temporary-0000000000000005", letterSnapshot("unfinished")),
			"new|", "found no segment at all", 0,
		},
	} {
		found, state, err := c.store.readForRecovery()
		if err != nil || state != c.state || found.Last != c.last || !strings.Contains(fmt.Sprint(found.Damage), c.damage) {
			t.Errorf("%q, %+v, %v; want %q and %s", state, found, err, c.state, c.damage)
		}
	}
}

func TestRecoverySaysWhyNothingCanBeSaved(t *testing.T) {
	three := func() *storeBuilder { return buildStore(t, membersOf("vvv")) }
	const tooNew = "and this program supports up to 3: use a newer one"
	for i, c := range []struct {
		store *storeBuilder
		want  string
	}{
		{three().clusterVersion(protocol.NewestFeatureLevel), "<nil>"},
		{three().clusterVersion(protocol.NewestFeatureLevel + 1), tooNew},
		{three().clusterVersion(protocol.NewestFeatureLevel + 1).snapshot(1).removeSegments(), tooNew},
		{three().letters("?").snapshot(1), "the snapshot at index 1, 29 bytes: " + statemachine.WrongFormat.String()},
		{three().removeSegments(), "found no segment at all, and there is no undamaged snapshot"},
		{emptyStore(t, inMemory(new(Config))), ErrNoLog.Error()},
	} {
		if found, _, err := c.store.readForRecovery(); (found == nil) == (err == nil) || !strings.HasSuffix(fmt.Sprint(err), c.want) {
			t.Errorf("case %d: %+v, %v; want %s", i, found, err, c.want)
		}
	}
	if _, err := ReadForRecovery(filepath.Join(t.TempDir(), "missing"), new(fixtures.Letters), func() {}); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("without a directory: %v", err)
	}
	if _, err := Recover(t.TempDir(), 0, nil); !errors.Is(err, ErrNoLog) {
		t.Errorf("a backup of an empty directory: got %v, want %v", err, ErrNoLog)
	}
}

func TestRecoveryDoesNotTakeAFileThatCanNotBeOpenedForDamage(t *testing.T) {
	b := buildRealStore(t, membersOf("vvv")).letters("a").snapshot(1).removeSegments()
	if err := os.Symlink("missing", filepath.Join(b.path, firstSegmentName)); err != nil {
		t.Skipf("it takes a symbolic link: %v", err)
	}
	if found, state, err := b.readForRecovery(); !errors.Is(err, fs.ErrNotExist) || state != "" {
		t.Errorf("%q, %+v, %v", state, found, err)
	}
}

// A truncatingMachine empties the file of a snapshot while it loads it.
type truncatingMachine struct {
	fixtures.Letters
	files testFiles
	path  string
}

func (m *truncatingMachine) LoadFrom(from io.Reader) statemachine.Damage {
	_ = m.files.truncate(m.path, 0)
	return statemachine.LoadState(&m.Letters, from)
}

func TestRecoveryReportsASnapshotThatBecomesUnreadable(t *testing.T) {
	b := buildStore(t, membersOf("vvv"))
	for range 8 { // That is more than is read ahead.
		b.add(raft.Entry{Data: encodedCommand(strings.Repeat("a", chunkBytes/2))})
	}
	b.snapshot(8).close()
	machine := &truncatingMachine{files: b.files, path: filepath.Join(b.path, firstSnapshotName)}
	_, err := b.settings.ReadForRecovery(machine, func() {})
	if _, is := errors.AsType[*wal.DamageError](err); !is || !strings.Contains(err.Error(), "the snapshot at index 8 can't be read") {
		t.Errorf("got %v", err)
	}
}

func TestRecoveryDoesNotDropADamagedLogBecauseAnOlderSnapshotIsLeft(t *testing.T) {
	b := buildStore(t, membersOf("vvv")).letters("ab").snapshot(2).letters("c")
	b.close()
	mustSucceed(t, b.files.truncate(filepath.Join(b.path, firstSegmentName), builtSegmentBytes-100)) // only zeros are lost
	found, state, err := b.file("snapshot-0000000000000001", letterSnapshot("a")).readForRecovery()
	if err != nil || state != "ab|c" || found.Damage == nil {
		t.Errorf("%q, %+v, %v", state, found, err)
	}
}
