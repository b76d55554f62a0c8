package wal

import (
	"cmp"
	"errors"
	"io/fs"
)

// segments tracks the segment files, from the oldest that is needed to the current segment, which is being written. The
// next segment is preallocated, so that Room never promises space that the disk lacks, and a sync never has to grow a
// file.
type segments struct {
	first          uint32            // the oldest segment, or 0 if there is none
	segment        uint32            // the current segment, or 0 if there is none
	size           uint64            // the current segment's size in bytes
	end            uint64            // the offset of the next batch in the current segment
	prefilled      uint64            // the current segment has been written up to this offset, if only with zeros
	previousEnd    uint64            // the offset at which the previous segment's batches end
	next           operationSequence // reserves the next segment
	full           bool              // the disk had no space for the next segment, which is still not reserved
	reservedBefore bool              // the next segment was already reserved before the restart
	// nextUnerased is set while the next segment may hold a torn batch that recovery did not recognize. A later
	// recovery could accept that batch, and cut off what the current segment has gained since. So no batch is written
	// meanwhile.
	nextUnerased bool
	// keepFirst is set if the identity file exists. The first segment must then not be emptied by Create, because
	// recovery would reject it after a crash.
	keepFirst      bool
	retryReserve   bool   // the disk may have space again
	cautious       uint32 // for this many more segments, Room promises only reserved space: see cautiousSegments
	allowedReserve uint32 // the number of entries that may use the reserve: see AllowReserve
	spare          uint64 // the bytes to leave free on the disk, or 0 for the default: see KeepFree

	// foundBytes has the sizes of the segments that Open has found, since they may have been created with other options.
	foundBytes map[File]uint64

	salt       uint64
	blockShift uint8

	obsolete []File // the files that wait to be deleted, in order
	removing uint64
}

// reserve preallocates the next segment. It waits until recovery's repairs are durable, because they erase any torn
// batch in that segment. Otherwise, a crash before the new file is durable could bring the torn batch back.
func (l *Log) reserve() {
	if l.full && !l.retryReserve || l.next.begun() || !l.repairSteps.idle() {
		return
	}
	spare := cmp.Or(l.spare, l.snapshot.Size+l.locations.bytes)
	if l.reservedBefore {
		spare = 0 // Take back all the space that Create frees, or a restart on a full disk would lose it.
	}
	l.retryReserve, l.reservedBefore = false, false
	file := File{SegmentFile, uint64(l.segment) + 1}
	delete(l.foundBytes, file)
	steps := []Operation{
		{Kind: Create, File: file},
		{Kind: Allocate, File: file, Size: uint64(l.options.SegmentBytes), Spare: spare},
		{Kind: Sync, File: file},
		{Kind: SyncDirectory},
	}
	if l.segment == 0 && l.keepFirst {
		steps = steps[1:]
	}
	l.begin(&l.next, steps...)
}

// handleReserved handles the result of a step of reserve. A full disk does not make the log fail as long as the current
// segment has room.
func (l *Log) handleReserved(err error) {
	if outOfSpace(l.next.last().Kind, err) {
		l.full, l.next, l.cautious = true, operationSequence{}, cautiousSegments
		if l.nextUnerased {
			file := File{SegmentFile, uint64(l.segment) + 1}
			l.begin(&l.repairSteps, Operation{Kind: Create, File: file}, Operation{Kind: Sync, File: file}, Operation{Kind: SyncDirectory})
			l.nextUnerased = false
		}
		return
	}
	l.proceed(&l.next, err)
	l.nextUnerased = l.nextUnerased && !l.next.finished()
	l.full = l.full && !l.next.finished()
}

// cautiousSegments is the number of segments for which Room stays cautious after the disk was full, and promises only
// space that is already reserved. It is more than a compaction usually frees on a disk that stays full. At other times,
// Room assumes that further segments can be reserved, so that it does not refuse a burst of writes.
const cautiousSegments = 16

// KeepFree sets how many bytes the log leaves free on the disk when it reserves space for another segment. Pass the
// expected size of the next snapshot. Without this margin, the log could fill the disk and leave no space for the
// snapshot that it needs for compaction.
//
// The default, which 0 restores, is the size of the current snapshot plus the size of the entries' data.
func (l *Log) KeepFree(bytes uint64) { l.spare = bytes }

// AllowReserve lets the log accept entries into its emergency reserve, which is the third quarter of the last segment.
// The reserve matters only while the disk has no space for another segment. If the disks of a majority are full, the
// cluster still needs to write a few entries to elect a leader and to bring the followers up to date.
//
// While the reserve is allowed and the disk is full, [Log.Room] reports room for at most the given number of entries at
// a time. The default is 0, which closes the reserve.
func (l *Log) AllowReserve(entries uint32) { l.allowedReserve = entries }

// bytesThatFit returns how much entry data fits into the last segment below the offset limit, after the batches that
// are waiting. Callers never offer the segment's last quarter, because terms, votes and compactions must be written
// even on a full disk.
func (l *Log) bytesThatFit(limit uint64) uint64 {
	end, _ := l.queuedEnd()
	return limit - min(limit, end+segmentOverhead)
}

// queuedEnd returns the offset at which the batches that wait will end, and whether that is in the last segment for which
// space is reserved.
func (l *Log) queuedEnd() (end uint64, inLast bool) {
	block := uint64(1) << l.blockShift
	end, inLast = l.end, !l.next.finished()
	for sequence := l.started + 1; sequence <= l.newest; sequence++ {
		b := l.at(sequence)
		bytes := layout(uint64(fixedBytes+len(b.head)), uint64(len(b.bodies)), block)
		if !inLast && end+bytes > l.size {
			end, inLast = 0, true
		}
		end += bytes
	}
	return end, inLast
}

// placeBatch finds room for a batch in the current segment, or else moves on to the next segment. It returns false
// while the next segment is not reserved yet.
func (l *Log) placeBatch(b *batch) bool {
	block := uint64(1) << l.blockShift
	headerBytes := uint64(fixedBytes + len(b.head))
	if l.segment != 0 && l.end+layout(headerBytes, uint64(len(b.bodies)), block) <= l.size {
		return true
	}
	if l.full && !l.next.begun() && l.removing == 0 && len(l.obsolete) == 0 {
		l.fail(&OperationError{Allocate, File{SegmentFile, uint64(l.segment) + 1}, ErrNoSpace})
	}
	if !l.next.finished() {
		return false
	}
	if l.first == 0 {
		l.first = 1
	}
	l.segment++
	l.cautious -= min(l.cautious, 1)
	l.size, l.previousEnd, l.end, l.prefilled = uint64(l.options.SegmentBytes), l.end, 0, 0
	l.next = operationSequence{}
	return true
}

// prefillBytes is the maximum number of zeros that prefill adds to a batch. Most cloud volumes that bill by the request
// count that many bytes as one request.
const prefillBytes = 256 << 10

// prefill appends zeros to a batch that extends into blocks that were never written. The first write to a preallocated
// block makes the file system update its journal, which slows down the sync. With the zeros, one sync pays that cost
// for many later batches. Large batches get no zeros, because writing their blocks twice would cost more than it saves.
func (l *Log) prefill(batch []byte) []byte {
	if l.end <= l.prefilled {
		return batch
	}
	l.prefilled = l.end
	if ahead := min(prefillBytes, l.size/16); uint64(len(batch)) <= ahead/2 {
		l.prefilled = min(l.end+ahead, l.size)
	}
	return append(batch, make([]byte, l.prefilled-l.end)...)
}

// queueObsoleteFiles queues compacted segments and replaced snapshots for deletion, one batch after they became
// obsolete.
func (l *Log) queueObsoleteFiles() {
	for ; l.first < l.firstNeededSegment; l.first++ {
		l.obsolete = append(l.obsolete, File{SegmentFile, uint64(l.first)})
	}
	l.queueObsoleteSnapshots()
}

// remove deletes the next file that queueObsoleteFiles has chosen. If a crash brings it back, it is deleted again.
func (l *Log) remove() {
	if l.removing == 0 && len(l.obsolete) > 0 {
		l.removing = l.submit(Operation{Kind: Remove, File: l.obsolete[0]})
	}
}

// handleRemoved handles a finished deletion. Reserving a segment may succeed now.
func (l *Log) handleRemoved(err error) {
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // A full disk may have kept the file from being created.
		l.fail(&OperationError{Remove, l.obsolete[0], err})
		return
	}
	l.obsolete = l.obsolete[:copy(l.obsolete, l.obsolete[1:])]
	l.removing, l.retryReserve = 0, true
}

// Segments returns the number of segment files, including the segment that is preallocated for later use, and their
// total size in bytes. It assumes that each segment has the size [Options.SegmentBytes].
func (l *Log) Segments() (count uint32, bytes uint64) {
	if l.segment != 0 {
		count = l.segment - l.first + 1
	}
	if l.next.finished() {
		count++
	}
	return count, uint64(count) * uint64(l.options.SegmentBytes)
}

// NeededFiles returns the segments and the snapshot that the log relies on now, each with its size in bytes. It leaves out
// the files that are still being created, and those that wait to be deleted. If a file is missing or shorter although the
// log needed it both before and after you looked, something else has removed or truncated the file.
func (l *Log) NeededFiles() map[File]uint64 {
	needed := map[File]uint64{}
	count, _ := l.Segments()
	for i := range count {
		file := File{SegmentFile, uint64(max(l.first, 1) + i)}
		needed[file] = cmp.Or(l.foundBytes[file], uint64(l.options.SegmentBytes))
	}
	if m := l.present; m != nil && m.durable {
		needed[m.file()] = m.snapshot.Size
	}
	return needed
}
