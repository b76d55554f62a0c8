package application

import (
	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/raft"
)

// glue implements the interfaces that the node and the shell call.
type glue struct{}

// Now implements [raft.Clock].
func (glue) Now() raft.Instant { return board.Processor.Now() }

// Jitter implements [raft.Clock] with xorshift. The seed mixes Board.Seed, the
// identity and the time, because boards that power up together may have the
// same Seed.
func (glue) Jitter(limit raft.Duration) raft.Duration {
	if random == 0 {
		node.Status(&status)
		self := status.Identity.Self
		random = (board.Seed ^ uint64(self.Incarnation)<<32 ^ uint64(self.ID)<<16 ^ uint64(board.Processor.Now())) | 1
	}
	random ^= random << 13
	random ^= random >> 7
	random ^= random << 17
	return raft.Duration(random) % limit
}

// CountsSuspendedTime implements [raft.Clock]: see [Processor].
func (glue) CountsSuspendedTime() bool { return true }

// Send implements [raft.Transport].
func (glue) Send(m *raft.Message, payload *raft.Payload) { node.Send(m, payload) }

// link is the network.
type link struct{}

// Send implements [embedded.Link].
func (link) Send(to raft.ID, frame []byte) { board.Network.Send(uint32(to), frame) }

// Answered implements [embedded.Client].
func (glue) Answered(a *embedded.Answer) { shell.Answered(a) }

// Help implements [embedded.ShellExtension].
func (glue) Help() string { return program.Help }

// Parse implements [embedded.ShellExtension].
func (glue) Parse(line, into []byte) (length int, question bool) {
	if program.Parse == nil {
		return 0, false
	}
	return program.Parse(line, into)
}

// Print implements [embedded.ShellExtension].
func (glue) Print(to embedded.Console, command []byte) {
	if program.Print != nil {
		program.Print(to, command)
		return
	}
	for _, b := range command {
		digits[0], digits[1] = "0123456789abcdef"[b>>4], "0123456789abcdef"[b&15]
		to.Write(digits[:])
	}
}

var digits [2]byte // a local would escape

// PrintResponse implements [embedded.ShellExtension].
func (glue) PrintResponse(to embedded.Console, response []byte) bool {
	return program.PrintResponse != nil && program.PrintResponse(to, response)
}

// Metric implements [embedded.ShellExtension].
func (glue) Metric(number int) (name string, value uint64) {
	switch {
	case number == 0:
		return "relays", uint64(board.Relays.Driven())
	case board.Metric != nil:
		return board.Metric(number - 1)
	}
	return "", 0
}
