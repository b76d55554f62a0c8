//go:build linux

package main

import (
	"fmt"
	"math/rand/v2"
	"os/exec"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/raft"
)

// A bridge connects the network namespaces of the servers.
type bridge struct {
	t      *testing.T
	name   string // the prefix of all interfaces' names
	subnet string
}

// ip runs the command ip.
func (w *bridge) ip(line string, values ...any) error {
	words := strings.Fields(fmt.Sprintf(line, values...))
	out, err := exec.CommandContext(w.t.Context(), "ip", words...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("ip %s: %w: %s", strings.Join(words, " "), err, out)
	}
	return nil
}

func (w *bridge) must(line string, values ...any) {
	w.t.Helper()
	if err := w.ip(line, values...); err != nil {
		w.t.Fatal(err)
	}
}

func (w *bridge) address(server int) string   { return fmt.Sprintf("%s.%d", w.subnet, server) }
func (w *bridge) namespace(server int) string { return fmt.Sprintf("%s-%d", w.name, server) }

// connect moves each server of a cluster to a network namespace of its own.
func connect(t *testing.T, c *cluster) *bridge {
	t.Helper()
	w := &bridge{t: t, name: fmt.Sprintf("dl%d", rand.IntN(1_000_000)), subnet: fmt.Sprintf("10.213.%d", rand.IntN(250))}
	needs(t, w.ip("link add %s type bridge", w.name), "a machine with network namespaces, ip (iproute2) and root")
	t.Cleanup(func() { _ = exec.Command("ip", "link", "delete", w.name).Run() })
	w.must("address add %s/24 dev %s", w.address(200), w.name)
	w.must("link set %s up", w.name)
	var addresses []string
	for _, p := range c.servers {
		namespace := w.namespace(p.Number)
		w.must("netns add %s", namespace)
		t.Cleanup(func() { _ = exec.Command("ip", "netns", "delete", namespace).Run() })
		w.must("link add %s type veth peer name eth0 netns %s", namespace, namespace)
		w.must("link set %s master %s up", namespace, w.name)
		w.must("-n %s address add %s/24 dev eth0", namespace, w.address(p.Number))
		w.must("-n %s link set eth0 up", namespace)
		w.must("-n %s link set lo up", namespace)
		p.within = []string{"ip", "netns", "exec", namespace}
		p.PeerAddress, p.Advertise = fmt.Sprintf("%s:%d", w.address(p.Number), peersPort), ""
		p.ClientAddress = fmt.Sprintf("%s:%d", w.address(p.Number), clientsPort)
		for _, other := range c.servers {
			if other != p {
				p.Peers[raft.ID(other.Number)] = fmt.Sprintf("%s:%d", w.address(other.Number), peersPort)
			}
		}
		addresses = append(addresses, p.ClientAddress)
	}
	_ = c.Close()
	var err error
	if c.Client, err = client.New(&client.Config{Servers: addresses}); err != nil {
		t.Fatal(err)
	}
	return w
}

func TestClientsContinueWhenTheKernelDropsTheLeadersPackets(t *testing.T) {
	heavy(t)
	var w *bridge
	try(t, func(c *cluster) { w = connect(t, c) }, func(t *trial) {
		for range 3 {
			leader, _, err := t.leader(t.Context())
			t.must(err)
			w.must("link set %s down", w.namespace(leader.Number)) // neither servers nor clients reach it
			t.awaitProgress("the leader's cable was pulled")
			w.must("link set %s up", w.namespace(leader.Number))

			leader, _, err = t.leader(t.Context())
			t.must(err)
			other := t.next(leader) // one of two followers no longer hears the leader
			w.must("-n %s route add blackhole %s/32", w.namespace(leader.Number), w.address(other.Number))
			t.awaitProgress("the leader's route to a follower was lost")
			w.must("-n %s route delete blackhole %s/32", w.namespace(leader.Number), w.address(other.Number))
		}
		t.follows()
	})
}

// move cuts a server's power, and starts it at another address. Its old connections are not closed.
func (w *bridge) move(p *process) error {
	w.must("link set %s down", w.namespace(p.Number))
	if err := p.Kill(); err != nil {
		return err
	}
	p.PeerAddress = fmt.Sprintf("%s:%d", w.address(100+p.Number), peersPort)
	p.ClientAddress = fmt.Sprintf("%s:%d", w.address(100+p.Number), clientsPort)
	w.must("-n %s address flush dev eth0", w.namespace(p.Number))
	w.must("-n %s address add %s/24 dev eth0", w.namespace(p.Number), w.address(100+p.Number))
	w.must("link set %s up", w.namespace(p.Number))
	return p.start(w.t.Context())
}

func TestTwoServersElectALeaderAfterOneHasMoved(t *testing.T) {
	heavy(t)
	var w *bridge
	try(t, func(c *cluster) { w = connect(t, c) }, func(t *trial) {
		first, _, err := t.leader(t.Context())
		t.must(err)
		t.must(w.move(first)) // the others have links to it
		second, _, err := t.leader(t.Context())
		t.must(err)
		w.must("link set %s down", w.namespace(second.Number))
		t.awaitProgress("one server has moved, and the leader's cable was pulled")
		w.must("link set %s up", w.namespace(second.Number))
		t.follows()
	})
}
