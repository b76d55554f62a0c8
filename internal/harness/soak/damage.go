package soak

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/storage/wal"
)

// segmentPrefix begins the names of the files of a server's log.
const segmentPrefix = "log-"

// corrupt kills some servers, and corrupts an entry in the log of one of them, which the others have only in their
// snapshots. It starts over if that server has compacted its own log meanwhile.
func (r *run) corrupt(n *node, killed ...*node) {
	for range 10 {
		mark := fmt.Sprintf("%016x", r.random.Uint64())
		r.write("corrupted", strings.Repeat(mark, 64))
		r.awaitLeader()
		for _, other := range r.others(n) {
			r.must(other.Snapshot(r.ctx, r.connection().Client))
		}
		r.kill(killed...)
		found := r.flipBit(n, []byte(mark))
		r.start(killed...)
		if found {
			return
		}
	}
	r.must(fmt.Errorf("the entry to corrupt was never found in the log of server %d", n.Number))
}

// flipBit changes one bit of a text in each segment of a server's log, and reports whether any segment has the text.
func (r *run) flipBit(n *node, text []byte) (found bool) {
	for _, segment := range r.filesOf(n, segmentPrefix) {
		content, err := os.ReadFile(segment)
		r.must(err)
		if at := bytes.Index(content, text); at >= 0 {
			content[at+len(text)/2] ^= 1
			r.must(os.WriteFile(segment, content, 0o600))
			found = true
		}
	}
	return found
}

// hideLog starts a server whose log is missing, which it must refuse. With the log back in place, the server must start
// even without the file that names its identity, and must write that file again.
func (r *run) hideLog(n *node) {
	r.kill(n)
	segments := r.filesOf(n, segmentPrefix)
	aside := func(segment string) string { return n.Directory + "-" + filepath.Base(segment) }
	for _, segment := range segments {
		r.must(os.Rename(segment, aside(segment)))
	}
	r.expectRefusal(n, "re-admit")
	r.awaitProgress()
	for _, segment := range segments {
		r.must(os.Rename(aside(segment), segment))
	}
	identity := filepath.Join(n.Directory, wal.File{Kind: wal.IdentityFile}.String())
	r.must(os.Remove(identity))
	r.start(n)
	r.await("lost: the server does not write "+identity+" again", func(context.Context) bool {
		_, err := os.Stat(identity)
		return err == nil
	})
}

// swapDirectories runs two servers with each other's directory for a while, which must do no harm.
func (r *run) swapDirectories(n *node) {
	other := r.victims()[(slices.Index(r.victims(), n)+1)%len(r.victims())]
	swap := func() {
		r.kill(n, other)
		n.Directory, other.Directory = other.Directory, n.Directory
		r.start(n, other)
	}
	swap()
	r.sleep(6 * electionTimeout)
	swap()
}
