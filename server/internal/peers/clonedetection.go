package peers

import (
	"encoding/binary"
	"sync"

	"github.com/driftless-raft/driftless/raft"
)

// A CloneDetector distinguishes a restarted server from a copy of one that still runs: in the second case peers have a
// link to the original. Each process has a random number.
type CloneDetector struct {
	Process uint64

	mutex  sync.Mutex
	linked map[raft.ID]uint64 // the process at the other end of each link; 0: the link has ended
}

// Set notes the process at the other end of a link, or 0 when the link has ended.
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

// encodeFor returns the part of a handshake's reply that says which processes run.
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
