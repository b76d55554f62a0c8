package raft

// termRuns is all that the node knows about its log: its bounds and each entry's term. A
// run is a sequence of entries with the same term. Terms never decrease along a log
// (§3.5), so a first index and a term describe a run.
type termRuns struct {
	base     Index // the last compacted entry: only its term is known
	baseTerm Term
	last     Index
	count    uint32
	first    [MaxTermRuns]Index
	term     [MaxTermRuns]Term
}

// reset makes the log empty after base.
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

// termRunOf is the number of the run that holds an index in (base, last].
func (t *termRuns) termRunOf(index Index) uint32 {
	if t.first[t.count-1] <= index { // the common case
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

// termAt returns the term of an entry, and false if it is not known.
func (t *termRuns) termAt(index Index) (Term, bool) {
	switch {
	case index > t.last || index < t.base:
		return 0, false
	case index == t.base:
		return t.baseTerm, true
	}
	return t.term[t.termRunOf(index)], true
}

// runEnd is the last index of the run that holds an index in (base, last].
func (t *termRuns) runEnd(index Index) Index {
	run := t.termRunOf(index)
	if run+1 == t.count {
		return t.last
	}
	return t.first[run+1] - 1
}

// canAppendTerm reports whether entries of a term could be appended.
func (t *termRuns) canAppendTerm(term Term, commit Index) bool {
	return t.count < MaxTermRuns || t.lastTerm() == term || t.runEnd(t.first[0]) <= commit
}

// extend appends entries from one term up to last. If the table is full it drops the
// first run, which canAppendTerm has checked to be committed.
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

// truncate removes the entries from an index above base on.
func (t *termRuns) truncate(from Index) {
	for t.count > 0 && t.first[t.count-1] >= from {
		t.count--
		t.first[t.count] = 0
		t.term[t.count] = 0
	}
	t.last = from - 1
}

// compact forgets the entries up to an index in (base, last].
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

// lastPossibleMatch returns the last entry at or below index whose term is at most term,
// or base if there is none. It lets a leader skip whole conflicting terms at once (§3.5,
// p. 21).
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
