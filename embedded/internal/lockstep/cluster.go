package lockstep

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/raft"
)

// A Server is one member of a [Cluster]. It is passive, and acts only when the cluster calls it. It passes its frames
// to [Cluster.Send] and its responses to [Cluster.Answer] before Start or Wake returns.
type Server interface {
	// Start powers the server on. Given a configuration, it bootstraps the
	// cluster. Otherwise it resumes from its store or, if that is empty, waits
	// to be added as self.
	Start(self *raft.Identity, founding *raft.Configuration) error
	// Crash powers the server off. Its store survives.
	Crash() error
	// Wipe empties the store of a server without power.
	Wipe() error

	// Inputs, as for [embedded.Node]. A call to Wake follows each.
	Receive(frame []byte)
	Propose(tag uint32, command []byte)
	Read(tag uint32, mode raft.ReadMode, question []byte)
	Change(tag uint32, c *raft.Configuration)
	Transfer(tag uint32, to raft.Member)
	Compact(tag uint32)
	// Wake processes the inputs and any expired deadline.
	Wake() error
	// Deadline is when it wants to be woken.
	Deadline() raft.Instant

	// Status fills in the server's status. The caller must not modify the
	// configuration.
	Status(*embedded.Status)
	// Applied lists what was applied after an index, see [contract.Cluster].
	Applied(after uint64) []contract.Applied
	// Close releases the server, running or not, and returns any failure of
	// its final checks.
	Close() error
}

// A Cluster runs a set of servers in virtual time, and simulates the network between them. It implements
// [contract.Cluster]. Create it with [New]. A Cluster is not safe for concurrent use.
type Cluster struct {
	now     raft.Instant
	network network
	servers []*serverSlot
}

// A serverSlot is a server with the cluster's bookkeeping for it.
type serverSlot struct {
	Server
	number int
	life   int
	up     bool
	paused bool
	calls  []*call // by their tags
}

// New creates a cluster of powered-off servers. It calls build with each
// server's number, starting at 1, and a seed for it. The run is determined by
// seed.
func New(servers int, seed uint64, build func(c *Cluster, number int, seed uint64) Server) *Cluster {
	c := &Cluster{network: network{random: rand.New(rand.NewPCG(seed, 0)), cut: map[[2]int]bool{}}}
	for number := 1; number <= servers; number++ {
		c.servers = append(c.servers, &serverSlot{number: number, Server: build(c, number, seed<<8+uint64(number))})
	}
	return c
}

// Found starts all servers. The first founders bootstrap the cluster, and the
// rest wait to be added.
func (c *Cluster) Found(founders int) error {
	members := make([]contract.Member, founders)
	for i := range members {
		members[i].Server = i + 1
	}
	founding := configuration(members, nil)
	for _, p := range c.servers {
		if p.number > founders {
			founding = nil
		}
		if err := c.start(p, founding); err != nil {
			return err
		}
	}
	return nil
}

const clusterNumber = 7

func (c *Cluster) start(p *serverSlot, founding *raft.Configuration) error {
	p.up, p.paused = true, false
	self := raft.Identity{Cluster: clusterNumber, Self: member(contract.Member{Server: p.number, Life: p.life})}
	return p.wrap(p.Start(&self, founding))
}

// wrap adds the server's number to an error.
func (p *serverSlot) wrap(err error) error {
	if err != nil {
		return fmt.Errorf("server %d: %w", p.number, err)
	}
	return nil
}

// Now returns the virtual time.
func (c *Cluster) Now() raft.Instant { return c.now }

// Send takes a frame from one server to another.
func (c *Cluster) Send(from int, to raft.ID, frame []byte) {
	if 0 < to && int(to) <= len(c.servers) {
		c.network.send(c.now, from, int(to), frame)
	}
}

// Until advances virtual time to end, and processes all frames and deadlines
// on the way.
func (c *Cluster) Until(end raft.Instant) error {
	for {
		next := end
		if i := c.nextFrame(); i >= 0 {
			next = min(next, c.network.frames[i].at)
		}
		for _, p := range c.servers {
			if p.up && !p.paused {
				next = min(next, p.Deadline())
			}
		}
		c.now = max(c.now, next)
		happened, err := c.deliver()
		if !happened && err == nil {
			happened, err = c.wake()
		}
		if !happened || err != nil {
			return err
		}
	}
}

// nextFrame is the frame that arrives next: those for paused servers wait.
func (c *Cluster) nextFrame() int {
	return slices.IndexFunc(c.network.frames, func(f frame) bool { return !c.servers[f.to-1].paused })
}

// deliver hands over a frame that has arrived, and reports whether there was one.
func (c *Cluster) deliver() (bool, error) {
	i := c.nextFrame()
	if i < 0 || c.network.frames[i].at > c.now {
		return false, nil
	}
	f := c.network.frames[i]
	c.network.frames = slices.Delete(c.network.frames, i, i+1)
	if p := c.servers[f.to-1]; p.up {
		p.Receive(f.bytes)
		return true, p.wrap(p.Wake())
	}
	return true, nil
}

// wake wakes a server whose deadline has come, and reports whether there was one.
func (c *Cluster) wake() (bool, error) {
	for _, p := range c.servers {
		if p.up && !p.paused && p.Deadline() <= c.now {
			return true, p.wrap(p.Wake())
		}
	}
	return false, nil
}

// findServer returns the server with a number. It returns an error unless the server is up or down as the caller
// expects.
func (c *Cluster) findServer(number int, up bool) (*serverSlot, error) {
	p := c.servers[number-1]
	if p.up != up {
		return nil, fmt.Errorf("server %d is up: %v", number, p.up)
	}
	return p, nil
}

// Pass implements [contract.Cluster].
func (c *Cluster) Pass(length contract.Span) error {
	return c.Until(c.now + unit*raft.Instant(length))
}

// Crash implements [contract.Cluster].
func (c *Cluster) Crash(number int) error {
	p, err := c.findServer(number, true)
	if err != nil {
		return err
	}
	p.up = false
	for _, k := range p.calls {
		k.lose()
	}
	return p.wrap(p.Server.Crash())
}

// Restart implements [contract.Cluster]. A server whose store is empty joins.
func (c *Cluster) Restart(number int) error {
	p, err := c.findServer(number, false)
	if err != nil {
		return err
	}
	return c.start(p, nil)
}

// Wipe implements [contract.Cluster].
func (c *Cluster) Wipe(number int) error {
	p, err := c.findServer(number, false)
	if err != nil {
		return err
	}
	p.life++
	return p.wrap(p.Server.Wipe())
}

// Pause implements [contract.Cluster].
func (c *Cluster) Pause(number int) error {
	p, err := c.findServer(number, true)
	if err == nil {
		p.paused = true
	}
	return err
}

// Resume implements [contract.Cluster].
func (c *Cluster) Resume(number int) error {
	p, err := c.findServer(number, true)
	if err == nil {
		p.paused = false
	}
	return err
}

var errUnsupported = errors.New("no server in lock-step can do this")

// HoldDisk implements [contract.Cluster].
func (*Cluster) HoldDisk(int) error { return errUnsupported }

// ReleaseDisk implements [contract.Cluster].
func (*Cluster) ReleaseDisk(int) error { return errUnsupported }

// Upgrade implements [contract.Cluster].
func (*Cluster) Upgrade(int) error { return errUnsupported }

// Lacks returns the reason that lock-step clusters lack a capability, or "":
// see [contract.Runner].
func Lacks(c contract.Capability) string {
	switch c {
	case contract.UnsyncedData:
		return "the store is synchronous, so that nothing is ever written and not durable"
	case contract.MixedVersions:
		return "every release for boards sends the same frames"
	default:
		return ""
	}
}

// Cut implements [contract.Cluster].
func (c *Cluster) Cut(from, to int) error {
	c.network.cutLink(from, to)
	return nil
}

// Heal implements [contract.Cluster].
func (c *Cluster) Heal(from, to int) error {
	delete(c.network.cut, [2]int{from, to})
	return nil
}

// Disturb implements [contract.Cluster].
func (c *Cluster) Disturb(d contract.Disturbance) error {
	c.network.faults = d
	return nil
}

// Close implements [contract.Cluster].
func (c *Cluster) Close() error {
	var failures []error
	for _, p := range c.servers {
		failures = append(failures, p.wrap(p.Server.Close()))
	}
	return errors.Join(failures...)
}
