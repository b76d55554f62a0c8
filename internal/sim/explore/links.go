package explore

import "encoding/binary"

// A queue is the ID of a list of packets: either the packets on a link, in the order of sending, or the delayed
// packets. Zero is the empty list.
type queue uint32

// queues interns all queues seen so far, as linked lists.
type queues struct {
	known   interner
	cells   slab[queueCell]
	appends intMap // memoizes push, by queue and packet
}

// A queueCell is a cell of a linked list of packets.
type queueCell struct {
	first uint32 // the ID of the packet at the head
	rest  queue
}

// cons returns the queue that has first at its head, followed by rest.
func (q *queues) cons(first uint32, rest queue) queue {
	var key [8]byte
	binary.LittleEndian.PutUint32(key[0:], first)
	binary.LittleEndian.PutUint32(key[4:], uint32(rest))
	id, fresh := q.known.intern(key[:])
	if fresh {
		q.cells.push(queueCell{first, rest})
	}
	return queue(id)
}

func (q *queues) of(a queue) *queueCell { return q.cells.at(int(a - 1)) }

// push returns the queue that results from appending a packet to queue a.
func (q *queues) push(a queue, packet uint32) queue {
	if a == 0 {
		return q.cons(packet, 0)
	}
	key := uint64(a)<<32 | uint64(packet)
	if known := q.appends.get(key); known != 0 {
		return queue(known)
	}
	c := *q.of(a)
	longer := q.cons(c.first, q.push(c.rest, packet))
	q.appends.put(key, uint32(longer))
	return longer
}

// put returns the queue that results from inserting a packet into queue a, which must be sorted by packet ID. A sorted
// queue represents a multiset, so that the order of insertion does not create different states.
func (q *queues) put(a queue, packet uint32) queue {
	if a == 0 || packet <= q.of(a).first {
		return q.cons(packet, a)
	}
	c := *q.of(a)
	return q.cons(c.first, q.put(c.rest, packet))
}

// without returns the queue that results from removing one copy of a packet from queue a, which must contain the
// packet.
func (q *queues) without(a queue, packet uint32) queue {
	c := *q.of(a)
	if c.first == packet {
		return c.rest
	}
	return q.cons(c.first, q.without(c.rest, packet))
}

func (q *queues) bytes() uint64 { return q.known.bytes() + q.cells.bytes() + q.appends.bytes() }
