package workload

import (
	"fmt"

	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/linearizability"
)

// traceClient emits a trace event for the start or the end of a client's operation.
func (w *Workload) traceClient(kind trace.EventKind, c *Client, text string) {
	e := w.Event(kind, nil)
	number := uint32(c.Number)
	e.Client = &number
	e.Text = text
	w.Emit(&e)
}

// traceAbandoned emits a trace event for an operation that ends without a result. how gives the reason in words.
func (w *Workload) traceAbandoned(c *Client, how string) {
	if w.Emit != nil {
		w.traceClient(trace.Answer, c, how+" its request")
	}
}

func (c *Client) describeRequest() string {
	var what string
	switch in := c.Input; in.Kind {
	case linearizability.Read:
		what = fmt.Sprintf("read register %d", c.register)
	case linearizability.Write:
		what = fmt.Sprintf("write %d to register %d", in.Value, c.register)
	case linearizability.Add:
		what = fmt.Sprintf("add %d to register %d", in.Value, c.register)
	case linearizability.CompareAndSwap:
		what = fmt.Sprintf("compare-and-swap register %d from %d to %d", c.register, in.Expected, in.Value)
	}
	return "sends a request to " + what
}

func (c *Client) describeResponse(out linearizability.RegisterOutput) string {
	what := "an acknowledgement of its write"
	switch {
	case out.Failed:
		what = "a mismatch for its compare-and-swap"
	case c.Input.Kind == linearizability.Read:
		what = "a response to its read"
	}
	return fmt.Sprintf("gets %s, which says that register %d holds %d", what, c.register, out.Value)
}
