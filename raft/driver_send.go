package raft

// sendMessages sends the messages of the last step, and holds back those that must wait for a write.
func (d *Driver) sendMessages() {
	term := d.node.term
	for i := int32(0); i < d.effects.Count; i++ {
		if reentrant && d.node.term != term {
			// Transport.Send has called Driver.Receive with a message that has raised the term. The log may no longer
			// hold what the remaining messages describe.
			return
		}
		d.sendWhenDurable(&d.effects.Messages[i])
	}
}

// sendWhenDurable sends a message, or holds it until the write it depends on is durable.
func (d *Driver) sendWhenDurable(m *Message) {
	if d.failure != OK {
		return // After a failure, nothing is known to be durable. stepUntilIdle will stop the node.
	}
	if m.After <= d.durable {
		d.send(m)
		return
	}
	// A leader's term is already durable, so an Append or a SnapshotChunk is never held. If such a message were held,
	// the log or the snapshot could change before the driver reads the message's payload.
	assert(m.Kind != Append && m.Kind != SnapshotChunk, "entries were about to leave before their term was durable")
	d.held.add(m)
}

// heldMessages are the messages that wait for their writes, oldest first.
type heldMessages struct {
	releasing bool // a call of releaseHeld is in progress
	count     int32
	messages  [maxHeld]Message
}

// add holds a message until its write is durable. If there is no room, add drops the message or an older
// acknowledgement, which is safe because the network could lose either of them too.
func (h *heldMessages) add(m *Message) {
	if h.count == maxHeld && !h.dropOlderReply(m) {
		return
	}
	h.messages[h.count] = *m
	h.count++
}

// dropOlderReply makes room for the acknowledgement m by dropping an older acknowledgement that m supersedes, and
// reports whether there was such a message. The function is rarely needed, and inlining would cost 216 bytes of a
// microcontroller's flash.
//
//go:noinline
func (h *heldMessages) dropOlderReply(m *Message) bool {
	if m.Kind != AppendReply || m.Reject {
		return false
	}
	for i := range h.messages {
		old := &h.messages[i]
		if old.Kind == AppendReply && !old.Reject && old.To == m.To && old.Term == m.Term {
			copy(h.messages[i:], h.messages[i+1:])
			h.count--
			return true
		}
	}
	return false
}

// releaseHeld sends, in order, the held messages whose writes are now durable. If the
// storage has failed it drops them all.
func (d *Driver) releaseHeld() {
	h := &d.held
	if reentrant && h.releasing {
		// An outer call of releaseHeld is in Transport.Send, which has called Driver.Receive. The message that is being
		// sent is still in the queue, so continuing would send that message twice.
		return
	}
	if d.failure != OK {
		h.count = 0
	}
	h.releasing = true
	kept := int32(0)
	for i := int32(0); i < h.count; i++ {
		if h.messages[i].After <= d.durable {
			d.send(&h.messages[i])
			continue
		}
		h.messages[kept] = h.messages[i]
		kept++
	}
	h.count = kept
	h.releasing = false
}

// send passes a message and its payload to the transport.
func (d *Driver) send(m *Message) {
	if d.loadPayload(m) {
		d.sending = m
		d.transport.Send(m, &d.payload)
		d.sending = nil
	}
}

// A transport may call Driver.Receive from inside Transport.Send, for example to deliver a reply from a peer in the
// same process. That inner call overwrites the driver's buffers. An interruptedSend saves what the outer step still
// needs.
type interruptedSend struct {
	input   Input
	effects Effects  // the outer step's effects, including the messages that it has not sent yet
	place   *Message // the argument of Send, which the transport may read again after Receive
	message Message  // the message to which place pointed
	term    Term     // the node's term before the inner call
}

// receiveReentrant handles a call of Receive from inside Transport.Send. It saves the state of the step that is
// sending, handles the message m, and then restores that state.
func (d *Driver) receiveReentrant(m *Message, payload *Payload) Refusal {
	outer := interruptedSend{
		input:   d.input,
		effects: d.effects,
		place:   d.sending,
		message: *d.sending,
		term:    d.node.term,
	}
	d.sending = nil
	refusal := d.Receive(m, payload)
	d.resumeSend(&outer)
	return refusal
}

// resumeSend restores the step that a call of Receive has interrupted, and the message and payload that the step had
// passed to Transport.Send.
func (d *Driver) resumeSend(outer *interruptedSend) {
	d.input = outer.input
	d.effects = outer.effects
	d.sending = outer.place
	*d.sending = outer.message
	if d.node.term == outer.term && d.failure == OK && d.loadPayload(d.sending) {
		return
	}
	// The message is out of date, or its payload is gone, but the call of Send cannot be taken back. So the message is
	// replaced with the denial of a pre-vote, which is harmless.
	m := &outer.message
	*d.sending = Message{Kind: PreVoteReply, Reject: true, Cluster: m.Cluster, From: m.From, To: m.To, Term: outer.term}
	d.payload = Payload{}
}
