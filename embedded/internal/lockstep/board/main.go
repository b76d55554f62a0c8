// Board is a server that runs the conformance suite in lock-step with a host. It reads the time and events from its
// serial line, and writes back their effects. Because it has no other input, the same events produce the same
// effects, byte for byte, on every board and on the host.
//
//	embedded/tinygo/build -o board.elf -board virt ./embedded/internal/lockstep/board
//	go build -tags driftless_board ./embedded/internal/lockstep/board    # on standard input and output
package main

import (
	"unsafe"

	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/embedded/internal/lockstep/packet"
	_ "github.com/driftless-raft/driftless/embedded/tinygo/target"
	"github.com/driftless-raft/driftless/raft"
)

var (
	writer   packet.Writer
	listener packet.Listener
	buffer   [1024]byte
	events   packet.Reader
	now      raft.Instant
)

func main() {
	listener.Buffer = buffer[:]
	uart{}.start()
	effect(packet.Greeting)
	writer.Bytes(uart{}, unsafe.Slice(unsafe.StringData(raft.Fingerprint), len(raft.Fingerprint)))
	writer.Number(uart{}, uint64(unsafe.Sizeof(raft.Node{})))
	writer.End(uart{})
	for {
		serve()
	}
}

func effect(e packet.Effect) { writer.Number(uart{}, uint64(e)) }

// serve handles one batch of events. An empty reply signals a damaged batch.
func serve() {
	heard := packet.Pending
	for heard == packet.Pending {
		heard = listener.Take(uart{}.read())
	}
	if heard == packet.Whole {
		events = listener.Contents()
		for events.More() {
			event := packet.Event(events.Number())
			now = raft.Instant(events.Number())
			handle(event)
		}
		poll()
	}
	writer.End(uart{})
}

// poll polls the node and reports its status and next deadline.
func poll() {
	deadline := embedded.Never
	if formatted {
		deadline = node.Poll(now)
		reportStatus()
	}
	effect(packet.Deadline)
	writer.Number(uart{}, uint64(deadline))
}

// handle executes one event.
func handle(event packet.Event) {
	switch event {
	case packet.Format:
		random, measures = events.Number(), events.Number() != 0
		format()
	case packet.Restore:
		restore()
	case packet.Keep:
		keep(events.Bytes())
	case packet.Start:
		readIdentity()
		refusal := node.Start()
		if refusal.Code == raft.EmptyStore {
			refusal = node.Join(&identity)
		}
		started(refusal)
	case packet.Bootstrap:
		readIdentity()
		events.Configuration(&configuration)
		started(node.Bootstrap(&identity, &configuration))
	case packet.Receive:
		node.Receive(events.Bytes())
	case packet.Wake: // every batch ends with a poll
	case packet.Save:
		if core != nil {
			recorder.Continue(core, glue{})
		}
		effect(packet.Misfits)
		writer.Number(uart{}, uint64(node.Counts().Unsent+node.Counts().Damaged))
		save()
		formatted = false
	default:
		request(event, uint32(events.Number()))
	}
}

func readIdentity() { identity.Cluster, identity.Self = events.Number(), events.Member() }

func started(r raft.Refusal) {
	if r.Code != raft.OK {
		effect(packet.Refused)
		writer.Number(uart{}, uint64(r.Code))
	}
}

// request passes a client request to the node.
func request(event packet.Event, tag uint32) {
	switch event {
	case packet.Propose:
		node.Propose(tag, events.Bytes())
	case packet.Read:
		mode := raft.ReadMode(events.Number())
		node.Read(tag, mode, events.Bytes())
	case packet.Change:
		events.Configuration(&configuration)
		node.Change(tag, &configuration)
	case packet.Transfer:
		node.Transfer(tag, events.Member())
	case packet.Compact:
		node.Compact(tag)
	default:
	}
}

// Answered implements [embedded.Client].
func (glue) Answered(a *embedded.Answer) {
	effect(packet.Answer)
	writer.Number(uart{}, uint64(a.Tag))
	writer.Number(uart{}, uint64(a.Outcome))
	writer.Number(uart{}, uint64(a.Reason))
	writer.Number(uart{}, uint64(a.Leader))
	writer.Bytes(uart{}, a.Body)
}

// reportStatus sends the node's status if it has changed.
func reportStatus() {
	node.Status(&status)
	if status == reported && *status.Configuration == reportedConfiguration {
		return
	}
	reported, reportedConfiguration = status, *status.Configuration
	effect(packet.Status)
	writer.Member(uart{}, status.Identity.Self)
	writer.Number(uart{}, uint64(status.Role))
	writer.Number(uart{}, uint64(status.Term))
	writer.Number(uart{}, uint64(status.Leader.ID))
	writer.Number(uart{}, uint64(status.First))
	writer.Number(uart{}, uint64(status.Last))
	writer.Number(uart{}, uint64(status.Commit))
	writer.Number(uart{}, uint64(status.Applied))
	settled := uint64(0)
	if status.Settled {
		settled = 1
	}
	writer.Number(uart{}, settled)
	writer.Configuration(uart{}, status.Configuration)
}
