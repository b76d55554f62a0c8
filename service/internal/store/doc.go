// Package store hosts the built-in key-value store, and implements the features that only a key-value service has:
// watches, lists, locks, the expiry of keys and the quota.
//
// Package kv is a deterministic state machine, so it can't read a clock, wait for a change, or know how much memory its
// server has. This package adds those abilities around it, in two halves:
//
//   - A [Machine] is the state machine to which the server applies commands. It wraps the key-value store in a session
//     table, and reports each change to the watchers and lock waiters on this server.
//   - A [Store] serves the Machine to clients, and runs its background tasks. It acquires and releases locks through
//     package requests, like any client.
//
// Only the key-value store and the sessions are replicated. Watchers, lock queues and the quota are local to one
// server, and never affect the result of a command that is in the log. Servers with different clients and settings
// therefore reach the same state.
//
// A service with a custom state machine has neither a Machine nor a Store, and serves [Absent] instead.
//
// Each mechanism is explained at the top of its file: watch.go, watchsleepers.go, watchheartbeats.go,
// watchhistoryfile.go, lockqueues.go, expiry.go, quota.go and quotareserve.go.
package store
