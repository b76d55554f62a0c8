// Package network holds the state of the simulated network: its links, the messages in flight, and the current faults.
// Whether a message is dropped, delayed or duplicated is decided in sim/internal/cluster/message_delivery.go.
package network

import "github.com/driftless-raft/driftless/sim/internal/options"

// InFlightMax is the number of messages in flight beyond which a run fails, because the nodes are flooding the network.
const InFlightMax = 5000

// HeldMax is the number of messages in flight beyond which a [Filter] drops messages instead of holding them back.
const HeldMax = 500

// A Link carries messages from one server to another, in one direction.
type Link struct {
	Cut          bool
	StalledUntil uint64 // newly sent messages do not arrive before this time
	Latest       uint64 // the arrival time of the last message; kept only with Options.InOrder or Options.Degradation
	Flapping     Flapping
	Buffer       Buffer
}

// A Network is the links between all servers and the messages in flight.
type Network struct {
	Links   [options.ServersMax][options.ServersMax]Link // indexed by the sender and then by the receiver
	Packets packets
	Filter  Filter
}

// Reset removes all faults and messages.
func (n *Network) Reset() {
	n.Links = [options.ServersMax][options.ServersMax]Link{}
	n.Packets.reset()
	n.Filter = Filter{}
}

// Heal restores all links that are cut.
func (n *Network) Heal() {
	for from := range n.Links {
		for to := range n.Links[from] {
			n.Links[from][to].Cut = false
		}
	}
}

// EndFaults ends all partitions, filters and flapping. Messages that were held back still arrive late.
func (n *Network) EndFaults() {
	n.Heal()
	n.Filter = Filter{}
	for from := range n.Links {
		for to := range n.Links[from] {
			n.Links[from][to].Flapping = Flapping{}
		}
	}
}

// Cuts returns the cut links among the first count servers, as pairs of the sender's and the receiver's ID.
// A fault may also mark a server's link to itself, which carries no message.
func (n *Network) Cuts(count int) [][2]uint32 {
	var cuts [][2]uint32
	for from := range count {
		for to := range count {
			if from != to && n.Links[from][to].Cut {
				cuts = append(cuts, [2]uint32{uint32(from + 1), uint32(to + 1)})
			}
		}
	}
	return cuts
}
