package raft

// uncommittedSizes counts the bytes of uncommitted entries, so that a leader with slow followers refuses proposals
// instead of piling them up. It is a queue with one record for each batch of entries that was appended. The records
// hold running totals, modulo 2³², so the size of consecutive batches is the difference between two totals.
type uncommittedSizes struct {
	released      Index                  // the entries up to this index are committed, and no longer counted
	releasedBytes uint32                 // the running total up to the index in the field released
	totalBytes    uint32                 // the running total up to the end of the log
	count         uint32                 // the number of records
	index         [maxUncommitted]Index  // the last index of each batch, oldest batch first
	total         [maxUncommitted]uint32 // the running total up to the end of each batch
}

// reset empties the queue. The next batch begins after index.
func (u *uncommittedSizes) reset(index Index) {
	clear(u.index[:u.count])
	clear(u.total[:u.count])
	u.released = index
	u.releasedBytes = 0
	u.totalBytes = 0
	u.count = 0
}

// bytes returns the total size of the batches that are not completely committed.
func (u *uncommittedSizes) bytes() uint32 { return u.totalBytes - u.releasedBytes }

// add counts a batch that ends at the index last. If the queue is full, the batch is merged into the newest record,
// whose bytes then stay counted until the new batch is committed too.
func (u *uncommittedSizes) add(last Index, bytes uint32) {
	u.totalBytes += bytes
	if u.count < maxUncommitted {
		u.count++
	}
	newest := u.count - 1
	u.index[newest] = last
	u.total[newest] = u.totalBytes
}

// release stops counting the batches that end at or before the commit index.
func (u *uncommittedSizes) release(commit Index) {
	done := uint32(0)
	for done < u.count && u.index[done] <= commit {
		u.released = u.index[done]
		u.releasedBytes = u.total[done]
		done++
	}
	dropOldest(u.index[:u.count], done)
	dropOldest(u.total[:u.count], done)
	u.count -= done
}

// truncate stops counting all entries whose index is at least from. The sizes of single entries are unknown,
// so a batch that is cut in two keeps all its bytes. The count may therefore be too high, but is never too low.
func (u *uncommittedSizes) truncate(from Index) {
	for u.count > 0 && u.index[u.count-1] >= from {
		below := u.released
		bytes := u.releasedBytes
		if u.count > 1 {
			before := u.count - 2
			below = u.index[before]
			bytes = u.total[before]
		}
		if below+1 < from {
			u.index[u.count-1] = from - 1
			return
		}
		u.totalBytes = bytes
		u.count--
		u.index[u.count] = 0
		u.total[u.count] = 0
	}
}

// fit chooses the whole batches that fit into one Append. The batches must begin at index prev+1, lie within the range
// (prev, last], and take at most maxBytes. fit returns their last index and an upper bound on their size. It returns
// false if no batch begins at index prev+1, or if not even the first batch fits.
func (u *uncommittedSizes) fit(prev, last Index, maxBytes uint32) (Index, uint32, bool) {
	from := uint32(0)
	start := u.releasedBytes
	if prev != u.released {
		for from < u.count && u.index[from] < prev {
			from++
		}
		if from == u.count || u.index[from] != prev {
			return 0, 0, false
		}
		start = u.total[from]
		from++
	}
	fits := prev
	bytes := uint32(0)
	for at := from; at < u.count; at++ {
		if u.index[at] > last || u.total[at]-start > maxBytes {
			break
		}
		fits = u.index[at]
		bytes = u.total[at] - start
	}
	return fits, bytes, fits > prev
}
