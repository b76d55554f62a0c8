// Package service offers a replicated key-value store to clients and operators: the
// services of [github.com/driftless-raft/driftless/api] over gRPC, and the store as JSON
// over HTTP, on one port.
//
//	s, err := service.New(&service.Config{
//		Address: "10.0.0.1:7400",
//		Server:  server.Config{Directory: "data", Address: "10.0.0.1:7300"},
//	})
//	…
//	err = s.Close(ctx)
//
// A new server belongs to no cluster, and refuses requests with reason NO_CLUSTER, until it creates one
// (Cluster.Bootstrap) or joins one (Cluster.Join). With [Config.Members] it does either by itself.
//
// With [Config.Machine] the service runs a custom machine, a program's own state machine, instead of the store, with
// the same sessions, reads and operators' commands. docs/first-program.md builds such a program.
//
// docs/reads.md explains the kinds of reads, docs/errors.md the errors. Package statemachine/session detects
// repeated commands.
//
// # Design
//
// gRPC and HTTP share one port, so that a firewall needs one rule, and gRPC keeps its own transport, which is faster
// than net/http. A gRPC call costs more than a replicated write, so the pipeline carries the requests of many callers.
// Watchers pull from the store's history, and need no queues. Changes of members compare the present members with the
// wanted ones, and a restore puts only missing keys, so both can be repeated.
//
// # Adding an operation
//
// An operation is described once, as a type in operations.go. Unary calls and the pipeline take its checks, command,
// answer and span name from there, and add sessions, limits and forwarding. A new one touches:
//
//  1. api/driftless.proto: its messages, its method, and its fields in Question and Answer.
//  2. statemachine/kv, if it needs a new command. No member may propose that before all can apply it.
//  3. service/operations.go: its type, its unary method, and a case in operationOf.
//  4. client/keyvalue.go: its method. Retries, sessions and spans are shared.
//
// HTTP and the command line only convert arguments and results. To offer the operation there, add a handler that calls
// the unary method to service/httpkeys.go, with its route in http.go, and a command that calls the client to
// cmd/driftless/internal/keys/commands.go.
//
// # Compatibility
//
// Stable: programs that use this package keep working in every later release.
package service
