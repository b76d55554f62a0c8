package wal

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"math/bits"
	"slices"

	"github.com/driftless-raft/driftless/raft"
)

// Open recovers the log from files, or starts an empty log if there are no files, and reports what it found. It blocks
// while it reads the files. The recovered contents are durable, with the one exception below. Open may already submit
// operations to the executor, whose results you must pass to [Log.Complete].
//
// Open returns a [*DamageError] if data is lost that the server may have acknowledged, a [*VersionError] if the format
// is unknown, and an [*OptionsError] if an option is out of range. Any other error comes from files.
//
// Before you open the same files again, make sure that no operation of the previous Log can still be performed or
// reported, because each Log numbers its operations from 1.
//
// The exception is a last batch whose data can't be read. Open keeps that batch although a crash may have torn it, and
// a later Open that finds the batch torn cuts it off. To rule this out, call [Log.WriteEndMarker] and complete all
// operations before you start the driver.
func Open(options Options, files Files, executor Executor) (*Log, *Report, error) {
	if err := options.check(); err != nil {
		return nil, nil, err
	}
	if err := files.Settle(); err != nil {
		return nil, nil, fmt.Errorf("wal: settling the files before anything is read: %w", err)
	}
	l := &Log{options: options, files: files, executor: executor}
	l.locations.restart(0)
	l.foundBytes = map[File]uint64{}
	l.oldest, l.newest, l.started, l.finished = 2, 1, 1, 1
	l.salt, l.blockShift = options.Salt, uint8(bits.TrailingZeros32(options.BlockBytes))
	r := &recovery{log: l, files: files, report: &Report{}}
	if err := r.list(); err != nil {
		return nil, nil, err
	}
	if err := r.readSegments(); err != nil {
		return nil, nil, err
	}
	if err := r.checkMissingSegments(); err != nil {
		return nil, nil, err
	}
	if err := r.readIdentityFile(); err != nil {
		return nil, nil, err
	}
	if err := r.readSnapshot(); err != nil {
		return nil, nil, err
	}
	r.finish()
	l.options.Entries = usableLimit(options.Entries, uint64(l.last-l.base))
	l.options.Bytes = usableLimit(options.Bytes, l.locations.bytes)
	return l, r.report, nil
}

// usableLimit returns the limit that applies to a log that holds the given amount. If the log already exceeds its
// limit, the result is higher, because the log can't be compacted until a leader has appended an entry.
func usableLimit(limit uint32, held uint64) uint32 {
	if held <= uint64(limit) {
		return limit
	}
	return uint32(min(held+uint64(limit), math.MaxUint32))
}

// A recovery rebuilds a log from its files. replay.go reads the segments, and torntail.go detects a torn write at their end.
type recovery struct {
	log    *Log
	files  Files
	report *Report

	segments        []uint64
	snapshots       []uint64
	hasIdentityFile bool
	identity        raft.Identity // the identity in the identity file

	saltKnown        bool // a header has been read, so the salt and the block size are known
	checkpointRead   bool
	pending          *parsedBatch // the batch read last, which is replayed only once it is known whether another follows
	lastBatchCorrupt bool         // the batch that was replayed last has a lost body
	skipped          bool         // the previous segment has a complete batch at the offset where it should end
	overwrites       []Operation
	rewriteIdentity  bool // the identity file is missing or damaged
}

// list lists the files by kind and number, and queues temporary files for deletion.
func (r *recovery) list() error {
	files, err := r.files.List()
	if err != nil {
		return fmt.Errorf("wal: listing the files: %w", err)
	}
	slices.SortFunc(files, func(a, b File) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Number, b.Number)) })
	for _, file := range slices.Compact(files) {
		switch file.Kind {
		case IdentityFile:
			r.hasIdentityFile = true
		case SegmentFile:
			r.segments = append(r.segments, file.Number)
		case SnapshotFile:
			r.snapshots = append(r.snapshots, file.Number)
			r.log.lastFile = max(r.log.lastFile, file.Number)
		case TemporaryFile:
			r.remove(file)
			r.log.lastFile = max(r.log.lastFile, file.Number)
		}
	}
	return nil
}

// remove queues a leftover file for deletion, and reports it.
func (r *recovery) remove(file File) {
	r.log.obsolete = append(r.log.obsolete, file)
	r.report.Removed = append(r.report.Removed, file)
}

// A loadedFile is a file in memory.
type loadedFile struct {
	file          File
	content       []byte
	written       uint64   // all bytes from this offset on are zero, because segments are preallocated
	unreadableEnd uint64   // the end of the last unreadable block, or 0
	unreadable    []uint64 // the offsets of the unreadable blocks
}

// load reads a whole file. It fills unreadable blocks with 0xff, with which no header begins.
func (r *recovery) load(file File) (s loadedFile, _ error) {
	s.file = file
	size, err := r.files.Size(file)
	if err != nil {
		return s, fmt.Errorf("wal: the size of %v: %w", file, err)
	}
	if size > fileBytesMax {
		return s, &DamageError{file, 0, "at most 2 GiB", fmt.Sprintf("%d bytes", size)}
	}
	r.log.foundBytes[file] = size
	s.content = make([]byte, size)
	s.written = size
	if sparse, is := r.files.(SparseFiles); is {
		s.written, err = sparse.Written(file)
		if err != nil {
			return s, fmt.Errorf("wal: the data of %v: %w", file, err)
		}
	}
	defer func() { s.written = uint64(len(trimZeros(s.content[:s.written]))) }()
	if n, err := r.files.ReadAt(file, s.content[:s.written], 0); filled(s.content[:s.written], n, err) {
		return s, nil
	}
	for at := uint64(0); at < s.written; at += blockBytesMin {
		end := min(at+blockBytesMin, s.written)
		if n, err := r.files.ReadAt(file, s.content[at:end], at); !filled(s.content[at:end], n, err) && err != io.EOF { //nolint:errorlint // a wrapped one may be a connection's
			s.unreadable, s.unreadableEnd = append(s.unreadable, at), end
			for i := at; i < end; i++ {
				s.content[i] = 0xff
			}
		}
	}
	return s, nil
}

// filled reports whether a read has filled its slice. A read that ends at the file's last byte may return io.EOF.
func filled(into []byte, n int, err error) bool {
	return n == len(into) && (err == nil || errors.Is(err, io.EOF))
}

const fileBytesMax = 1 << 31

// readIdentityFile checks that the identity file matches the log. If the file is missing or damaged, it is rewritten.
func (r *recovery) readIdentityFile() error {
	l := r.log
	file := File{Kind: IdentityFile}
	good := false
	if r.hasIdentityFile {
		s, err := r.load(file)
		if err != nil {
			return err
		}
		version, identity := parseIdentityFile(s.content)
		good = version != 0
		if good && (version < oldestVersion || version > newestVersion) {
			return &VersionError{file, uint16(version)}
		}
		r.identity = identity
	}
	switch {
	case l.identity == raft.Identity{}:
		return nil // The log has no identity yet, and the file is written anew when it gets one.
	case good && r.identity != l.identity:
		return &DamageError{
			file, 0, fmt.Sprintf("the identity of the log's owner, member %d of cluster %d", l.identity.Self.ID, l.identity.Cluster),
			fmt.Sprintf("that of member %d of cluster %d: files of two stores", r.identity.Self.ID, r.identity.Cluster),
		}
	case good:
		l.identityBegun = true
	default:
		r.rewriteIdentity = true
	}
	return nil
}

// readSnapshot verifies the snapshot that the log refers to. Other snapshot files, whether older or newer, are deleted
// once the last batch has its end marker.
func (r *recovery) readSnapshot() error {
	l := r.log
	for _, number := range r.snapshots {
		m := &snapshotFile{number: number, named: true, durable: true, retired: number != l.snapshotFile}
		if l.endUnmarked {
			m.retiredBy = 1
		}
		l.all = append(l.all, m)
		if m.retired {
			r.report.Removed = append(r.report.Removed, m.file())
		} else {
			l.present = m
		}
	}
	if l.snapshotFile == 0 {
		return nil
	}
	file := File{SnapshotFile, l.snapshotFile}
	if l.present == nil {
		return &DamageError{file, 0, fmt.Sprintf("the snapshot at index %d", l.snapshot.Index), "no file"}
	}
	l.present.snapshot = l.snapshot
	size, err := r.files.Size(file)
	if err != nil {
		return fmt.Errorf("wal: the size of %v: %w", file, err)
	}
	if size != l.snapshot.Size {
		return &DamageError{file, 0, fmt.Sprintf("the %d bytes of the snapshot at index %d", l.snapshot.Size, l.snapshot.Index), fmt.Sprintf("%d bytes", size)}
	}
	if l.options.SnapshotLater {
		return nil
	}
	hash := digestBasis
	for at := uint64(0); at < size; at += snapshotStep {
		bytes, read := l.chunk(at, snapshotStep)
		if !read {
			return l.present.damage(unreadableBytes)
		}
		hash = digest(hash, bytes)
	}
	if hash != l.snapshot.Digest {
		return l.present.damage(fmt.Sprintf("digest %016x", hash))
	}
	return nil
}

const snapshotStep = 1 << 20

// finish makes the log ready to be written to.
func (r *recovery) finish() {
	l := r.log
	l.durable, l.keepFirst = l.written, r.hasIdentityFile
	for index := l.base + 1; index <= l.last; index++ {
		if l.locations.at(index).lost {
			r.report.Damaged = append(r.report.Damaged, index)
		}
	}
	l.firstNeededSegment = l.segment
	if l.locations.holds(l.base + 1) {
		l.firstNeededSegment = l.locations.at(l.base + 1).headerSegment
	}
	if len(r.overwrites) > 0 {
		l.begin(&l.repairSteps, r.overwrites...)
	}
	if r.rewriteIdentity {
		l.identityBegun = true
		l.writeIdentityFile()
	}
	l.advance()
}
