package wal

import "github.com/driftless-raft/driftless/raft"

// The identity file holds the identity of the member that owns the log. It becomes durable after the first segment's
// file, and before any of the member's writes. An identity file without segments therefore shows that a log was lost. A
// directory without either has no member, and never votes.

const (
	identityMagic = 0x4d415744 // "DWAM"
	identityBytes = 32
)

// putIdentityFile returns the contents of the identity file: two copies of the identity, each in a block of its own.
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

// ensureIdentityFile starts writing the identity file, once the next batch needs it and the first segment exists.
func (l *Log) ensureIdentityFile() {
	if l.identityBegun || l.newest == l.started || !l.at(l.started+1).needsIdentityFile {
		return
	}
	if l.segment == 0 && !l.next.finished() {
		if l.full && !l.next.begun() { // an empty log can free no space, and its caller is waiting for this write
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
