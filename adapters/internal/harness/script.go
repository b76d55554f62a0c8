package harness

import "slices"

// A script is a log, and the steps that servers perform with that log. Shrinking may remove any entries or steps,
// because steps refer to entries by ID, and the runner skips steps that have become impossible.
type script struct {
	// log holds the entries, beginning with index 1.
	log   []logEntry
	steps []step

	// The remaining fields enable behaviour of the library or the environment. Shrinking tries to switch off each of
	// them.
	//
	// batches applies several entries in one call.
	batches bool
	// lends overwrites the buffers that Apply must not keep.
	lends bool
	// overlaps persists each snapshot as late as possible.
	overlaps bool
	// late waits for the next second of the wall clock after the reference has run.
	late bool
}

type logEntry struct {
	// id increases along the log. Unlike the index, it stays the same when other entries are removed.
	id      int
	data    []byte
	command bool
}

type step struct {
	kind   stepKind
	server int
	// id is the ID of the last entry to apply, or of the snapshot to take or restore.
	id int
}

type stepKind uint8

const (
	applyStep stepKind = iota
	snapshotStep
	restoreStep
	crashStep
)

// indexOf returns the index of the last entry whose ID is at most id.
func (s *script) indexOf(id int) uint64 {
	count, _ := slices.BinarySearchFunc(s.log, id+1, func(e logEntry, id int) int { return e.id - id })
	return uint64(count)
}

// commands returns the commands after index after, up to and including index upTo.
func (s *script) commands(after, upTo uint64) [][]byte {
	var list [][]byte
	for _, e := range s.log[min(after, upTo):upTo] {
		if e.command {
			list = append(list, e.data)
		}
	}
	return list
}

// cutAt returns a copy of the script without the steps and entries that follow a failure.
func (s *script) cutAt(f *failure) script {
	cut := *s
	cut.steps = s.steps[:f.steps]
	last := f.index
	for _, st := range cut.steps {
		if st.kind == applyStep {
			last = max(last, s.indexOf(st.id))
		}
	}
	cut.log = s.log[:last]
	return cut
}
