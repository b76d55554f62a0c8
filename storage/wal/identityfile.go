package wal

import "github.com/driftless-raft/driftless/raft"

// The marker holds the identity of the store's member. It is durable before anything
// that the member does, and after the first segment's file. So a store that lost its log
// differs from one that never had any: the latter has no member and never votes.

const (
	markerMagic = 0x4d415744 // "DWAM"
	markerBytes = 32
)

// putMarker is the marker's content, twice, each in a block of its own.
func putMarker(i *raft.Identity) []byte {
	content := make([]byte, 0, markerBytes)
	content = little.AppendUint32(content, markerMagic)
	content = little.AppendUint32(content, 0)
	content = little.AppendUint32(content, newestVersion)
	content = putIdentity(content, i)
	content = little.AppendUint32(content, 0)
	little.PutUint32(content[4:], checksum(content[8:]))
	both := make([]byte, blockBytesMax+markerBytes)
	copy(both, content)
	copy(both[blockBytesMax:], content)
	return both
}

// parseMarker reads the marker from whichever copy is good. The version is 0 if none is.
func parseMarker(bytes []byte) (version uint32, identity raft.Identity) {
	for at := 0; at+markerBytes <= len(bytes); at += blockBytesMax {
		content := bytes[at : at+markerBytes]
		if little.Uint32(content) == markerMagic && little.Uint32(content[4:]) == checksum(content[8:]) {
			r := reader{rest: content[8:]}
			return r.uint32(), r.identity()
		}
	}
	return 0, raft.Identity{}
}

// ensureMarker writes the marker, once a batch waits for it and the first segment is there.
func (l *Log) ensureMarker() {
	if l.markerBegun || l.newest == l.started || !l.at(l.started+1).needsMarker {
		return
	}
	if l.segment == 0 && !l.next.finished() {
		if l.full && !l.next.begun() { // an empty store has nothing to delete, and its owner waits for this write
			l.fail(&OperationError{Allocate, File{SegmentFile, 1}, ErrNoSpace})
		}
		return
	}
	l.markerBegun = true
	l.writeMarker()
}

// writeMarker writes the marker to a temporary file and puts it in its place.
func (l *Log) writeMarker() {
	file := File{TemporaryFile, l.newFile()}
	l.begin(&l.markerSteps,
		Operation{Kind: Create, File: file},
		Operation{Kind: Write, File: file, Bytes: putMarker(&l.identity)},
		Operation{Kind: Sync, File: file},
		Operation{Kind: Rename, File: file, Target: File{Kind: MarkerFile}},
		Operation{Kind: SyncDirectory})
}
