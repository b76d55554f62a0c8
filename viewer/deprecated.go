package viewer

import "github.com/driftless-raft/driftless/trace"

// Tell is the name of [Recording.Add] in release 0.6.0.
//
// Deprecated: use Add.
func (r *Recording) Tell(e *trace.Event) { r.Add(e) }
