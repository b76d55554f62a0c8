package peers

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
)

// Refused lists the servers whose handshakes this server has refused because it belongs to no cluster. Those servers
// probably regard it as a member, which has lost its disk, so it should not bootstrap a second cluster. An empty list
// means something only after the server has listened for a while, so Refused measures that time, too.
//
// Any goroutine may call Add and Recent. Only the main loop may call the other methods.
type Refused struct {
	// ListeningSince is when the server began to listen. The caller sets it, and [Refused.SkipStall] moves it forward.
	ListeningSince time.Time
	// awakeAt is when the main loop last called SkipStall, or zero. The main loop owns this field and ListeningSince.
	awakeAt time.Time

	mutex  sync.Mutex
	latest []refusedPeer // The oldest dial comes first.
}

type refusedPeer struct {
	clientAddress string
	at            time.Time
}

// Add notes that the peer with the given client address has just dialled. The latest [raft.MaxMembers] peers are kept.
func (r *Refused) Add(clientAddress string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.latest = slices.DeleteFunc(r.latest, func(one refusedPeer) bool { return one.clientAddress == clientAddress })
	r.latest = append(r.latest[max(0, len(r.latest)+1-raft.MaxMembers):], refusedPeer{clientAddress, time.Now()})
}

// SkipStall must be called at least once per interval. If a call comes later, the process has stalled, and the extra
// time does not count as listening. A process that was suspended would otherwise wake up believing that no cluster
// dials it, and could bootstrap a second cluster.
func (r *Refused) SkipStall(interval time.Duration) {
	now, before := time.Now(), cmp.Or(r.awakeAt, r.ListeningSince)
	stall := max(0, now.Sub(before)-interval)
	r.awakeAt, r.ListeningSince = now, r.ListeningSince.Add(stall)
	r.mutex.Lock()
	defer r.mutex.Unlock()
	for i := range r.latest {
		if one := &r.latest[i]; now.Sub(one.at) > stall { // The other peers have dialled since the stall began.
			one.at = one.at.Add(stall)
		}
	}
}

// Recent returns the client addresses of the peers that have dialled within [protocol.DialledByWindow] before now, and
// so may still be dialling.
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
// listened. Both are as of the last [Refused.SkipStall], because a later stall has not been subtracted yet.
func (r *Refused) DialledBy() (addresses []string, listened time.Duration) {
	return r.Recent(r.awakeAt), r.awakeAt.Sub(r.ListeningSince)
}
