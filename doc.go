// Package driftless has no code. It says which package of this Raft implementation to start with.
//
//   - To use a running cluster as a key-value store: [github.com/driftless-raft/driftless/client].
//   - To replicate a Go type of your own: [github.com/driftless-raft/driftless/typed], as in docs/embed/first-program.md.
//   - To run a server with its API for clients in your program: [github.com/driftless-raft/driftless/service].
//   - To run one without that API: [github.com/driftless-raft/driftless/server].
//   - To back it up: [github.com/driftless-raft/driftless/backup].
//   - To test a state machine under faults: [github.com/driftless-raft/driftless/simtest].
//   - To run a node on a microcontroller: [github.com/driftless-raft/driftless/embedded].
//   - To read the algorithm: [github.com/driftless-raft/driftless/raft], with docs/internals/tour.md.
//
// The program is cmd/driftless, and docs/internals/architecture.md maps the rest.
//
// # Compatibility
//
// Stable: programs that use this package keep working in every later release.
package driftless
