package raft

// uncommittedSizes counts the bytes of uncommitted entries, so that a leader with slow
// followers refuses proposals instead of piling them up. It is a queue with one record per
// appended batch: the batch's last index, and the running total of bytes up to it.
type uncommittedSizes struct {
	released      Index  // entries up to here are no longer counted
	releasedBytes uint32 // the running total, modulo 2³², up to released
	totalBytes    uint32 // the running total up to the end of the log
	count         uint32
	index         [maxUncommitted]Index
	total         [maxUncommitted]uint32
}

func (u *uncommittedSizes) reset(index Index) {
	clear(u.index[:u.count])
	clear(u.total[:u.count])
	u.released = index
	u.releasedBytes = 0
	u.totalBytes = 0
	u.count = 0
}

// bytes is the number of bytes counted.
func (u *uncommittedSizes) bytes() uint32 { return u.totalBytes - u.releasedBytes }

// add counts the entries up to last. If the queue is full they are merged into the newest
// record, which only delays its release.
func (u *uncommittedSizes) add(last Index, bytes uint32) {
	u.totalBytes += bytes
	if u.count < maxUncommitted {
		u.count++
	}
	newest := u.count - 1
	u.index[newest] = last
	u.total[newest] = u.totalBytes
}

// release stops counting committed entries.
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

// truncate stops counting the entries from an index on. A batch that is cut in two keeps
// all its bytes until it is released: the count may be too high, never too low.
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

// fit returns the highest index up to last such that the entries after prev take at most
// maxBytes, and an upper bound on their size. It returns false if no batch starts after
// prev, or none fits.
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
