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
func (l *termRuns) reset(base Index, term Term) {
	clear(l.first[:l.count])
	clear(l.term[:l.count])
	l.base, l.baseTerm, l.last, l.count = base, term, base, 0
}

// lastTerm is the term of the last entry.
func (l *termRuns) lastTerm() Term {
	if l.count == 0 {
		return l.baseTerm
	}
	return l.term[l.count-1]
}

// termRunOf is the number of the run that holds an index in (base, last].
func (l *termRuns) termRunOf(index Index) uint32 {
	if l.first[l.count-1] <= index { // the common case
		return l.count - 1
	}
	low, high := uint32(0), l.count-1
	for low+1 < high {
		if middle := (low + high) / 2; l.first[middle] <= index {
			low = middle
		} else {
			high = middle
		}
	}
	return low
}

// termAt returns the term of an entry, and false if it is not known.
func (l *termRuns) termAt(index Index) (Term, bool) {
	switch {
	case index > l.last || index < l.base:
		return 0, false
	case index == l.base:
		return l.baseTerm, true
	}
	return l.term[l.termRunOf(index)], true
}

// runEnd is the last index of the run that holds an index in (base, last].
func (l *termRuns) runEnd(index Index) Index {
	r := l.termRunOf(index)
	if r+1 == l.count {
		return l.last
	}
	return l.first[r+1] - 1
}

// canAppendTerm reports whether entries of a term could be appended.
func (l *termRuns) canAppendTerm(term Term, commit Index) bool {
	return l.count < MaxTermRuns || l.lastTerm() == term || l.runEnd(l.first[0]) <= commit
}

// extend appends entries from one term up to last. If the table is full it drops the
// first run, which canAppendTerm has checked to be committed.
func (l *termRuns) extend(last Index, term Term) {
	assert(last > l.last && term >= l.lastTerm(), "the log's terms would be out of order")
	if l.count == 0 || l.term[l.count-1] != term {
		if l.count == MaxTermRuns {
			l.compact(l.runEnd(l.first[0]))
		}
		l.first[l.count], l.term[l.count] = l.last+1, term
		l.count++
	}
	l.last = last
}

// truncate removes the entries from an index above base on.
func (l *termRuns) truncate(from Index) {
	for l.count > 0 && l.first[l.count-1] >= from {
		l.count--
		l.first[l.count], l.term[l.count] = 0, 0
	}
	l.last = from - 1
}

// compact forgets the entries up to an index in (base, last].
func (l *termRuns) compact(through Index) {
	r := l.termRunOf(through)
	term := l.term[r]
	if l.runEnd(through) == through {
		r++
	} else {
		l.first[r] = through + 1
	}
	dropOldest(l.first[:l.count], r)
	dropOldest(l.term[:l.count], r)
	l.count -= r
	l.base, l.baseTerm = through, term
}

// lastPossibleMatch returns the last entry at or below index whose term is at most term,
// or base if there is none. It lets a leader skip whole conflicting terms at once (§3.5,
// p. 21).
func (l *termRuns) lastPossibleMatch(index Index, term Term) (Index, Term) {
	index = min(index, l.last)
	for index > l.base {
		r := l.termRunOf(index)
		if l.term[r] <= term {
			return index, l.term[r]
		}
		index = l.first[r] - 1
	}
	return l.base, l.baseTerm
}
