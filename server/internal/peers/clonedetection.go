package peers

import (
	"encoding/binary"
	"sync"

	"github.com/driftless-raft/driftless/raft"
)

// A CloneDetector distinguishes a restarted server from a clone, which was started from a copy of the data directory
// while the original still runs. Each process has a random number. A handshake reply tells the dialling server to which
// process the peer has a link under that server's ID. If that is another process, the original may still be running.
//
// A CloneDetector is safe for concurrent use.
type CloneDetector struct {
	// Process is the random number of this process. The caller sets it before use, and it must not be 0.
	Process uint64

	mutex sync.Mutex
	// linked holds the number of the process at the other end of each link, or 0 if the link's connection has ended.
	linked map[raft.ID]uint64
}

// Set records the number of the process at the other end of the link to a peer. The number 0 means that the link's
// connection has ended.
func (d *CloneDetector) Set(peer raft.ID, process uint64) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	if d.linked == nil {
		d.linked = map[raft.ID]uint64{}
	}
	d.linked[peer] = process
}

func (d *CloneDetector) isLinked(peer raft.ID) bool {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	return d.linked[peer] != 0
}

// encodeFor returns the two process numbers in a handshake reply to a peer.
func (d *CloneDetector) encodeFor(peer raft.ID) string {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	return encodeProcesses(d.Process, d.linked[peer])
}

func encodeProcesses(own, linked uint64) string {
	return string(binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, own), linked))
}

func decodeProcesses(from []byte) (own, linked uint64) {
	if len(from) < 16 {
		return 0, 0
	}
	return binary.LittleEndian.Uint64(from), binary.LittleEndian.Uint64(from[8:])
}
