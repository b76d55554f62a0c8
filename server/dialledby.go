package server

import (
	"slices"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// dialledWindow is for how long a peer counts as dialling. It dials a member again after an election timeout, or
// [maxReconnectDelay] later if it has nothing to send.
const dialledWindow = 8 * time.Second

// dialers are the servers that have dialled this one while it belongs to no cluster. They probably take it for a member,
// whose disk is lost.
type dialers struct {
	since time.Time // when the server began to listen

	mutex  sync.Mutex
	latest []dialer // oldest first
}

type dialer struct {
	clientAddress string
	at            time.Time
}

func (d *dialers) add(clientAddress string) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.latest = slices.DeleteFunc(d.latest, func(one dialer) bool { return one.clientAddress == clientAddress })
	d.latest = append(d.latest[max(0, len(d.latest)+1-raft.MaxMembers):], dialer{clientAddress, time.Now()})
}

// recent returns the client addresses of those that may still be dialling.
func (d *dialers) recent() (addresses []string) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	for _, one := range d.latest {
		if time.Since(one.at) < dialledWindow {
			addresses = append(addresses, one.clientAddress)
		}
	}
	return addresses
}
