package operations

import "github.com/driftless-raft/driftless/api"

// Apply is the [Write] that sends a command to a custom state machine. The command and its response are passed on
// unchanged.
type Apply struct{ *api.ApplyRequest }

// Method implements [Operation].
func (Apply) Method() string { return api.Machine_Apply_FullMethodName }

// Check implements [Write].
func (o Apply) Check() (int, error) {
	return len(o.GetCommand()), nil
}

// AppendCommand implements [Write].
func (o Apply) AppendCommand(header []byte) ([]byte, error) {
	return append(header, o.GetCommand()...), nil
}

// Answer implements [Write].
func (Apply) Answer(response []byte) (*api.Answer, error) {
	return &api.Answer{Response: &api.Answer_Apply{Apply: &api.ApplyResponse{Response: response}}}, nil
}

// Query is the [Operation] that sends a read-only query to a custom state machine. It is not a [Read], because a custom
// state machine has no [kv.View].
type Query struct{ *api.QueryRequest }

// Method implements [Operation].
func (Query) Method() string { return api.Machine_Query_FullMethodName }
