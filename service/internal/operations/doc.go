// Package operations describes each kind of request once: its checks, its command and its answer. It has no state.
//
// Unary calls and the pipeline add sessions, limits and forwarding. A new operation touches these places:
//
//  1. api/driftless.proto: its messages, its method in a new service, and its fields in Question and Answer.
//  2. statemachine/kv, if it needs a new command. No member may propose that before all can apply it.
//  3. This package: its type, and a case in [Of].
//  4. service/internal/requests/unary.go: its unary method. service/grpc.go registers the new service.
//  5. service/internal/guard/needs.go: the rights that it needs.
//  6. client/keyvalue.go: its method. Retries, sessions and spans are shared.
//
// HTTP and the command line only convert arguments and results. To offer the operation there, add a route that calls
// the unary method to package httpapi, and a command that calls the client to cmd/driftless/internal/keys.
package operations
