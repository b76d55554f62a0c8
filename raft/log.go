package raft

// termRuns is all that the node knows about its log: where the log begins and ends, and the term of each entry. The
// entries themselves are in the [Storage].
//
// A run is a sequence of consecutive entries with the same term. Terms change rarely, so a small table of runs
// describes a log of any length. For example, this log has three runs, with first = [4 7 8] and term = [2 3 5]:
//
//	index  3 4 5 6 7 8 9
//	term   1 2 2 2 3 5 5
//	       ^ base      ^ last
type termRuns struct {
	base     Index              // the index just before the first run; earlier runs were compacted, or dropped from a full table
	baseTerm Term               // the term of the entry at base
	last     Index              // the index of the last entry, or base if there are no runs
	count    uint32             // the number of runs
	first    [MaxTermRuns]Index // the first index of each run
	term     [MaxTermRuns]Term  // the term of each run
}

// reset empties the log. The next entry will follow the entry with the given index and term.
func (t *termRuns) reset(base Index, term Term) {
	clear(t.first[:t.count])
	clear(t.term[:t.count])
	t.base = base
	t.baseTerm = term
	t.last = base
	t.count = 0
}

// lastTerm is the term of the last entry.
func (t *termRuns) lastTerm() Term {
	if t.count == 0 {
		return t.baseTerm
	}
	return t.term[t.count-1]
}

// termRunOf returns the position in the table of the run that holds the given index, which must be in (base, last].
func (t *termRuns) termRunOf(index Index) uint32 {
	if t.first[t.count-1] <= index { // Most lookups are for the newest run, and need no binary search.
		return t.count - 1
	}
	low := uint32(0)
	high := t.count - 1
	for low+1 < high {
		if middle := (low + high) / 2; t.first[middle] <= index {
			low = middle
		} else {
			high = middle
		}
	}
	return low
}

// termAt returns the term of the entry at the given index. It returns false if the index is before base or after last.
func (t *termRuns) termAt(index Index) (Term, bool) {
	switch {
	case index > t.last || index < t.base:
		return 0, false
	case index == t.base:
		return t.baseTerm, true
	}
	return t.term[t.termRunOf(index)], true
}

// runEnd returns the last index of the run that holds the given index, which must be in (base, last].
func (t *termRuns) runEnd(index Index) Index {
	run := t.termRunOf(index)
	if run+1 == t.count {
		return t.last
	}
	return t.first[run+1] - 1
}

// canAppendTerm reports whether the table can take entries of the given term: the table has a free place, or the
// entries continue the last run, or the first run is committed and can therefore be dropped.
func (t *termRuns) canAppendTerm(term Term, commit Index) bool {
	return t.count < MaxTermRuns || t.lastTerm() == term || t.runEnd(t.first[0]) <= commit
}

// extend appends entries of one term, up to the index last. If they need a new run and the table is full, extend drops
// the first run. The caller must have checked with canAppendTerm that this is allowed.
func (t *termRuns) extend(last Index, term Term) {
	assert(last > t.last && term >= t.lastTerm(), "the log's terms would be out of order")
	if t.count == 0 || t.term[t.count-1] != term {
		if t.count == MaxTermRuns {
			t.compact(t.runEnd(t.first[0]))
		}
		t.first[t.count] = t.last + 1
		t.term[t.count] = term
		t.count++
	}
	t.last = last
}

// truncate removes all entries whose index is at least from. The parameter from must be above base.
func (t *termRuns) truncate(from Index) {
	for t.count > 0 && t.first[t.count-1] >= from {
		t.count--
		t.first[t.count] = 0
		t.term[t.count] = 0
	}
	t.last = from - 1
}

// compact removes entries from the start of the table. The parameter through is the last index to remove. It must be
// in (base, last], and becomes the new base.
func (t *termRuns) compact(through Index) {
	run := t.termRunOf(through)
	term := t.term[run]
	if t.runEnd(through) == through {
		run++
	} else {
		t.first[run] = through + 1
	}
	dropOldest(t.first[:t.count], run)
	dropOldest(t.term[:t.count], run)
	t.count -= run
	t.base = through
	t.baseTerm = term
}

// lastPossibleMatch returns the index and term of the last entry that could match another log, given that the other log
// has an entry with this index and term. Terms never decrease along a log, so the result is the last entry at or before
// index whose term is at most term, or base if there is no such entry. Node.lowerNextIndex has an example.
func (t *termRuns) lastPossibleMatch(index Index, term Term) (Index, Term) {
	index = min(index, t.last)
	for index > t.base {
		run := t.termRunOf(index)
		if t.term[run] <= term {
			return index, t.term[run]
		}
		index = t.first[run] - 1
	}
	return t.base, t.baseTerm
}
