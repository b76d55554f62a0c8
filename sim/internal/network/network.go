// Package network is the state of the simulated network: its links, the messages under way, and
// what is wrong with them. Whether a message is dropped, delayed or duplicated is decided in
// sim/internal/cluster/message_delivery.go.
package network

import "github.com/driftless-raft/driftless/sim/internal/options"

// InFlightMax is the number of messages in flight that counts as a message storm.
const InFlightMax = 5000

// HeldMax is how many messages may be under way for a filter to hold up more.
const HeldMax = 500

// A Link is one direction between two servers.
type Link struct {
	Cut          bool
	StalledUntil uint64 // nothing arrives before this time
	Latest       uint64 // when the last message arrives, where order is kept
	Flapping     Flapping
	Buffer       Buffer
}

// A Network is the links between all servers and the messages in flight.
type Network struct {
	Links   [options.ServersMax][options.ServersMax]Link
	Packets packets
	Filter  Filter
}

// Reset removes all faults and messages.
func (n *Network) Reset() {
	n.Links = [options.ServersMax][options.ServersMax]Link{}
	n.Packets.reset()
	n.Filter = Filter{}
}

// Heal joins what a partition has cut.
func (n *Network) Heal() {
	for from := range n.Links {
		for to := range n.Links[from] {
			n.Links[from][to].Cut = false
		}
	}
}

// EndFaults ends all faults of the network. What was held up stays on its way.
func (n *Network) EndFaults() {
	n.Heal()
	n.Filter = Filter{}
	for from := range n.Links {
		for to := range n.Links[from] {
			n.Links[from][to].Flapping = Flapping{}
		}
	}
}

// Cuts are the links that are cut.
func (n *Network) Cuts(count int) [][2]uint32 {
	var cuts [][2]uint32
	for from := range count {
		for to := range count {
			if n.Links[from][to].Cut {
				cuts = append(cuts, [2]uint32{uint32(from + 1), uint32(to + 1)})
			}
		}
	}
	return cuts
}
