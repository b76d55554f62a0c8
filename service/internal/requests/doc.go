// Package requests carries out the writes, reads and queries of clients at one server.
//
// Requests arrive as unary gRPC calls, in gRPC pipelines, over HTTP, and from the application that embeds the server.
// They must meet the same checks and get the same errors whichever way they come, so they all go through one [Handler]:
//
//	write   check and encode -> admit -> propose, and wait until applied -> convert the response
//	read    check            -> admit -> wait for the read consistency   -> look up in a view of the store
//	query                       admit -> wait for the read consistency   -> call the custom state machine
//
// A query is a read of a custom state machine. A pipeline takes the same steps for many requests at once. Access
// control and forwarding to the leader happen outside of this package, in packages guard and forwarding.
//
// The invariants are:
//
//   - One function decides on admission (admission.go). A command that it refuses is never proposed.
//   - Configurable limits are checked before a command is proposed or after it is applied, but never while it is
//     applied. Members with different settings therefore reach the same state.
//   - The work in progress is bounded: the bytes of pending commands, the unary requests at the server, and the
//     requests of each pipeline. Package budget has bounded the memory of a client's request before it gets here.
//
// write.go shows the path of a write. Pipelines are explained in pipeline.go, queries in query.go, and the IDs of
// sessions in sessionnumbers.go. In the names of this package and of package api, a "question" is a request or a query,
// and an "answer" is its response or result.
package requests
