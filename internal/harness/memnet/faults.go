package memnet

import (
	"slices"
	"syscall"
	"time"
)

// An Impairment is what is wrong with one direction between two hosts.
type Impairment struct {
	// Cut lets nothing pass. As with TCP, what is sent meanwhile arrives afterwards.
	Cut bool
	// Delay is added to the latency.
	Delay time.Duration
	// ByteTime is how long a byte occupies the link, which all connections share: a microsecond for 1 MB a second.
	ByteTime time.Duration
}

// A link is one direction between two hosts.
type link struct {
	Impairment // The embedded Impairment combines the worst values in all.
	all        []*Impairment
	busyUntil  time.Time
}

func (n *Network) link(from, to string) *link {
	key := [2]string{from, to}
	if n.links[key] == nil {
		n.links[key] = &link{}
	}
	return n.links[key]
}

func (l *link) set(all []*Impairment) {
	l.all, l.Impairment = all, Impairment{}
	for _, one := range all {
		l.Impairment = Impairment{l.Cut || one.Cut, max(l.Delay, one.Delay), max(l.ByteTime, one.ByteTime)}
	}
}

// carry returns when bytes that are sent now will have passed.
func (l *link) carry(bytes int) time.Time {
	if now := time.Now(); l.ByteTime == 0 || l.busyUntil.Before(now) {
		l.busyUntil = now
	}
	l.busyUntil = l.busyUntil.Add(time.Duration(bytes) * l.ByteTime)
	return l.busyUntil.Add(l.Delay)
}

// answers reports whether a packet gets from one host to another, and its answer back.
func (n *Network) answers(a, b string) bool {
	return !n.off[a] && !n.off[b] && !n.link(a, b).Cut && !n.link(b, a).Cut
}

// change calls do, which changes links, hosts or connections, and then wakes all waiting goroutines.
func (n *Network) change(do func()) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	for _, c := range n.open {
		c.expire()
	}
	do()
	for _, c := range n.open {
		c.noteSilence()
	}
	n.changed.Broadcast()
}

// Impair impairs one direction between two hosts until it is repaired. Impairments may overlap.
func (n *Network) Impair(from, to string, how Impairment) (repair func()) {
	var l *link
	n.change(func() {
		l = n.link(from, to)
		l.set(append(l.all, &how))
	})
	return func() {
		n.change(func() { l.set(slices.DeleteFunc(l.all, func(one *Impairment) bool { return one == &how })) })
	}
}

// Cut cuts both directions between two hosts until Heal.
func (n *Network) Cut(a, b string) {
	n.Impair(a, b, Impairment{Cut: true})
	n.Impair(b, a, Impairment{Cut: true})
}

// Heal ends all impairments.
func (n *Network) Heal() {
	n.change(func() {
		for _, l := range n.links {
			l.set(nil)
		}
	})
}

// Silence lets nothing pass any more on the present connections between two hosts, as when a firewall has forgotten
// them. Neither end is told, and new connections work.
func (n *Network) Silence(a, b string) {
	n.between(a, b, func(c *connection) { c.silenced = true })
}

// SilenceOne is Silence for one connection, which a number chooses.
func (n *Network) SilenceOne(a, b string, number int) {
	var all []*connection
	n.between(a, b, func(c *connection) { all = append(all, c) })
	if len(all) > 0 {
		chosen := all[number%len(all)]
		n.change(func() { chosen.silenced, chosen.other.silenced = true, true })
	}
}

// Reset ends the present connections between two hosts with an error. What was not read yet is lost.
func (n *Network) Reset(a, b string) {
	n.between(a, b, func(c *connection) { c.fail(syscall.ECONNRESET) })
}

func (n *Network) between(a, b string, do func(*connection)) {
	n.change(func() {
		for _, c := range n.open {
			if near, far := c.process.host, c.other.process.host; near == a && far == b || near == b && far == a {
				do(c)
			}
		}
	})
}

// PowerOff has a host forget its connections without closing them, and answer nothing until PowerOn. What it has sent,
// and was not read yet, is lost. Its processes are to be killed afterwards.
func (n *Network) PowerOff(host string) {
	n.change(func() {
		n.off[host] = true
		for _, c := range n.open {
			if c.other.process.host == host {
				c.other.fail(syscall.ENETDOWN)
			}
		}
	})
}

// PowerOn makes a host respond again. A connection from before the power loss is reset as soon as its other end sends
// something.
func (n *Network) PowerOn(host string) { n.change(func() { delete(n.off, host) }) }
