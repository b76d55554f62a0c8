package compaction

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// limited gives a log room for 256 entries and 1,000 bytes.
func limited(l Log) *Log {
	l.FreeEntries, l.MaxBytes = 256-uint64(l.Last-l.Base), 1000
	return &l
}

func TestASnapshotIsDueWhenItFreesEnoughAndCutsWhatPeersCanSpare(t *testing.T) {
	filling := Space{LogUsesHalf: true, Last: 10}
	for name, c := range map[string]struct {
		log   Log
		cutAt raft.Index // 0: none is due
	}{
		"half of the entries":        {log: Log{Last: 128, Applied: 128}},
		"more, and half is applied":  {log: Log{Last: 130, Applied: 65}},
		"more, and more is applied":  {log: Log{Last: 130, Applied: 66}, cutAt: 66 - 130/4},
		"over half of the bytes":     {log: Log{Last: 10, Applied: 10, Bytes: 501}, cutAt: 8},
		"it would not fit":           {log: Log{Last: 10, Applied: 10, Bytes: 501, Space: Space{NoneForSnapshot: true}}},
		"the core asks":              {log: Log{Last: 10, Applied: 10, CoreAsks: true}, cutAt: 8},
		"full, before the core asks": {log: Log{Last: 256, Applied: 256}},
		"full, and the core asks":    {log: Log{Last: 256, Applied: 256, CoreAsks: true}, cutAt: 256},
		"the disk fills up":          {log: Log{Last: 10, Applied: 10, Space: filling}, cutAt: 10},
		"old segments are unapplied": {log: Log{Last: 10, Applied: 9, Space: filling}},
		"old segments are saved":     {log: Log{Last: 12, Applied: 12, Snapshot: 10, Space: filling}},
	} {
		if cutAt, due := limited(c.log).Due(); cutAt != c.cutAt || due != (c.cutAt != 0) {
			t.Errorf("%s: got a cut at %d (due: %t), want %d", name, cutAt, due, c.cutAt)
		}
	}
}

func TestASnapshotPausesOnlyWhileNothingNeedsIt(t *testing.T) {
	for name, c := range map[string]struct {
		log       Log
		written   float64
		requested bool
		want      time.Duration
	}{
		"it is on course":           {log: Log{Last: 160}, written: 0.5, want: ChunkPause},
		"the log grows faster":      {log: Log{Last: 161}, written: 0.5},
		"a caller asks for it":      {requested: true},
		"the core asks for it":      {log: Log{CoreAsks: true}},
		"the disk fills up":         {log: Log{Space: Space{LogUsesHalf: true}}},
		"the leader's is installed": {log: Log{Snapshot: 100}},
	} {
		if got := limited(c.log).Pause(Running{Index: 100, Written: c.written, Requested: c.requested}); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestTheNextSnapshotNeedsSpaceForTheStateAndTheUnappliedEntries(t *testing.T) {
	const state = 7000
	for name, c := range map[string]struct {
		log  Log
		disk Disk
		want uint64
	}{
		"an empty log":         {want: state},
		"all is applied":       {log: Log{Base: 4, Last: 10, Bytes: 12, Applied: 10}, want: state},
		"half is applied":      {log: Log{Base: 4, Last: 10, Bytes: 12, Applied: 7}, want: state + 6},
		"nothing is loaded":    {log: Log{Base: 4, Last: 10, Bytes: 12}, want: state + 12},
		"ample space, a guess": {log: Log{SnapshotBytes: 30}, disk: Disk{FreeBytes: 1 << 40, SegmentBytes: 5}, want: 35},
	} {
		if got := c.log.SpaceOn(c.disk, func() int { return state }).NeededBytes - MarginBytes; got != c.want {
			t.Errorf("%s: got %d bytes and the margin, want %d", name, got, c.want)
		}
	}
}
