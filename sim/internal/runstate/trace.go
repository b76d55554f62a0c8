package runstate

import (
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
)

// TraceWrite emits a trace event for a write that a server has submitted.
func (r *RunState) TraceWrite(p *Process, wr *raft.Write) {
	shown := r.Event(trace.Write, p)
	write := trace.WriteOf(wr)
	shown.Write = &write
	r.Emit(&shown)
}

// TraceDurable emits a trace event for a write that has become durable.
func (r *RunState) TraceDurable(p *Process, number uint64, kind raft.WriteKind) {
	shown := r.Event(trace.Durable, p)
	write := trace.WriteOf(&raft.Write{Number: number, Kind: kind})
	shown.Write = &write
	r.Emit(&shown)
}
