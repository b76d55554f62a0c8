package explore

// A visited set holds a 96-bit hash of each state. With 10⁹ states, the probability of any collision is below 10⁻¹¹. In
// a breadth-first search, the set also keeps each state's predecessor, to reconstruct paths.
type visited struct {
	table  []uint32 // a hash table with open addressing; each cell holds a state's number plus one
	states slab[visitedState]
}

// A visitedState is the fingerprint of a state, and the number of the state from which it was first reached.
type visitedState struct {
	low  uint64
	high uint32
	from uint32
}

// add records a state and reports whether it is new. States are numbered from 0 in order
// of discovery.
func (v *visited) add(m visitedState) bool {
	if 4*v.states.length >= 3*len(v.table) {
		v.grow()
	}
	mask := uint64(len(v.table) - 1)
	for at := m.low & mask; ; at = (at + 1) & mask {
		id := v.table[at]
		if id == 0 {
			v.states.push(m)
			v.table[at] = uint32(v.states.length)
			return true
		}
		if known := v.states.at(int(id - 1)); known.low == m.low && known.high == m.high {
			return false
		}
	}
}

func (v *visited) grow() {
	size := max(1<<12, 2*len(v.table))
	v.table = nil // lets the garbage collector free the old table before the new table is allocated
	v.table = make([]uint32, size)
	mask := uint64(size - 1)
	for id := range v.states.length {
		at := v.states.at(id).low & mask
		for v.table[at] != 0 {
			at = (at + 1) & mask
		}
		v.table[at] = uint32(id + 1)
	}
}

func (v *visited) bytes() uint64 { return 4*uint64(len(v.table)) + v.states.bytes() }

// A batch holds states that wait to be added to the visited set. In a large search the set is far larger than the CPU's
// cache, so lookups wait for main memory. Looking up many states at once overlaps these waits.
type batch struct {
	count  int
	hashes [batchMax]visitedState
	ids    [batchMax]uint32
	states stateList
	sink   uint64 // keeps the compiler from removing the loads in prefetch
}

const batchMax = 512

// put adds a state to the batch.
func (b *batch) put(s state, from uint32) {
	low, high := fingerprint(s)
	b.hashes[b.count] = visitedState{low, high, from}
	copy(b.states.at(b.count), s)
	b.count++
}

// prefetch reads the first table cell, and the stored state, that add will look at for each state of the batch, so that
// add finds them in the CPU's cache.
func (v *visited) prefetch(b *batch) {
	if len(v.table) == 0 {
		return
	}
	mask := uint64(len(v.table) - 1)
	for i := range b.count {
		b.ids[i] = v.table[b.hashes[i].low&mask]
	}
	for _, id := range b.ids[:b.count] {
		if id != 0 {
			b.sink += v.states.at(int(id - 1)).low
		}
	}
}
