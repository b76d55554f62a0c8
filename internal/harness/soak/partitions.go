package soak

// A direction selects the messages of a server that a partition drops.
type direction int

const (
	inbound direction = 1 << iota
	outbound
)

// block drops the messages between a server and some peers. Clients still reach all servers.
func (r *run) block(n *node, dropped direction, peers ...*node) {
	for _, peer := range peers {
		if dropped&inbound != 0 {
			r.must(r.network.Block(peer.Addresses, n.Addresses))
		}
		if dropped&outbound != 0 {
			r.must(r.network.Block(n.Addresses, peer.Addresses))
		}
	}
}

func (r *run) repairNetwork() { r.must(r.network.Repair()) }

// partition returns an action that drops a server's messages from all other members, to them, or both.
func partition(dropped direction) action {
	return func(r *run, n *node) {
		r.interrupt(n, func() { r.block(n, dropped, r.others(n)...) }, r.repairNetwork)
	}
}

func (r *run) cutLink(n *node) {
	r.interrupt(n, func() { r.block(n, inbound|outbound, r.others(n)[0]) }, r.repairNetwork)
}

func (r *run) unplug(n *node) {
	r.interrupt(n, func() { r.must(r.network.Unplug(n.Addresses)) }, r.repairNetwork)
}

// unplugMoved moves a server whose host has lost power, so that the peers' connections to it are never closed. The peers
// must use its new address all the same, because they need its vote when the next leader is lost.
func (r *run) unplugMoved(n *node) {
	r.must(r.network.Unplug(n.Addresses))
	r.kill(n)
	r.swapWithSpare(n)
	r.start(n)
	r.awaitLeader()
	r.must(r.network.Unplug(r.leader.Addresses))
	r.awaitProgress()
	r.repairNetwork()
	r.connect()
}
