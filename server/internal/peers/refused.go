package peers

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
)

// Refused are the servers whose handshakes this one has refused because it belongs to no cluster. They
// probably take it for a member whose disk is lost.
type Refused struct {
	ListeningSince time.Time
	awakeAt        time.Time // of the main loop, which owns both; zero: not yet

	mutex  sync.Mutex
	latest []refusedPeer // oldest first
}

type refusedPeer struct {
	clientAddress string
	at            time.Time
}

// Add notes that a peer has dialled just now.
func (r *Refused) Add(clientAddress string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.latest = slices.DeleteFunc(r.latest, func(one refusedPeer) bool { return one.clientAddress == clientAddress })
	r.latest = append(r.latest[max(0, len(r.latest)+1-raft.MaxMembers):], refusedPeer{clientAddress, time.Now()})
}

// SkipStall is called at least once in each interval. Any further time does not count as listening: a process that
// was stopped would otherwise wake up believing that no cluster dials it, and could create a second one.
func (r *Refused) SkipStall(interval time.Duration) {
	now, before := time.Now(), cmp.Or(r.awakeAt, r.ListeningSince)
	stall := max(0, now.Sub(before)-interval)
	r.awakeAt, r.ListeningSince = now, r.ListeningSince.Add(stall)
	r.mutex.Lock()
	defer r.mutex.Unlock()
	for i := range r.latest {
		if one := &r.latest[i]; now.Sub(one.at) > stall { // the others have dialled since
			one.at = one.at.Add(stall)
		}
	}
}

// Recent returns the client addresses of those that may still be dialling.
func (r *Refused) Recent(now time.Time) (addresses []string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	for _, one := range r.latest {
		if now.Sub(one.at) < protocol.DialledByWindow {
			addresses = append(addresses, one.clientAddress)
		}
	}
	return addresses
}

// DialledBy returns the client addresses of the peers that may still be dialling, and for how long the server has
// listened. Both are as of the last skipStall, since a later stall is not subtracted yet.
func (r *Refused) DialledBy() (addresses []string, listened time.Duration) {
	return r.Recent(r.awakeAt), r.awakeAt.Sub(r.ListeningSince)
}
