package wal

import "github.com/driftless-raft/driftless/raft"

// The identity file holds the identity of the store's member. It is durable before anything
// that the member does, and after the first segment's file. So a store that lost its log
// differs from one that never had any: the latter has no member and never votes.

const (
	identityMagic = 0x4d415744 // "DWAM"
	identityBytes = 32
)

// putIdentityFile is the identity file's content, twice, each in a block of its own.
func putIdentityFile(i *raft.Identity) []byte {
	content := make([]byte, 0, identityBytes)
	content = little.AppendUint32(content, identityMagic)
	content = little.AppendUint32(content, 0)
	content = little.AppendUint32(content, newestVersion)
	content = putIdentity(content, i)
	content = little.AppendUint32(content, 0)
	little.PutUint32(content[4:], checksum(content[8:]))
	both := make([]byte, blockBytesMax+identityBytes)
	copy(both, content)
	copy(both[blockBytesMax:], content)
	return both
}

// parseIdentityFile reads the identity file from whichever copy is good. The version is 0 if none is.
func parseIdentityFile(bytes []byte) (version uint32, identity raft.Identity) {
	for at := 0; at+identityBytes <= len(bytes); at += blockBytesMax {
		content := bytes[at : at+identityBytes]
		if little.Uint32(content) == identityMagic && little.Uint32(content[4:]) == checksum(content[8:]) {
			r := reader{rest: content[8:]}
			return r.uint32(), r.identity()
		}
	}
	return 0, raft.Identity{}
}

// ensureIdentityFile writes the identity file, once a batch waits for it and the first segment is there.
func (l *Log) ensureIdentityFile() {
	if l.identityBegun || l.newest == l.started || !l.at(l.started+1).needsIdentityFile {
		return
	}
	if l.segment == 0 && !l.next.finished() {
		if l.full && !l.next.begun() { // an empty store has nothing to delete, and its owner waits for this write
			l.fail(&OperationError{Allocate, File{SegmentFile, 1}, ErrNoSpace})
		}
		return
	}
	l.identityBegun = true
	l.writeIdentityFile()
}

// writeIdentityFile writes the identity file to a temporary file and puts it in its place.
func (l *Log) writeIdentityFile() {
	file := File{TemporaryFile, l.newFile()}
	l.begin(&l.identitySteps,
		Operation{Kind: Create, File: file},
		Operation{Kind: Write, File: file, Bytes: putIdentityFile(&l.identity)},
		Operation{Kind: Sync, File: file},
		Operation{Kind: Rename, File: file, Target: File{Kind: IdentityFile}},
		Operation{Kind: SyncDirectory})
}
