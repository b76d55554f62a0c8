// Package service replicates a program's state machine, or a key-value store, and serves it to clients and operators over
// gRPC and HTTP, on one port. Most programs begin here, and with package client. Each of three servers runs:
//
//	s, err := service.New(&service.Config{
//		Machine: machine,
//		Members: []string{"10.0.0.1:7400", "10.0.0.2:7400", "10.0.0.3:7400"},
//		Address: "10.0.0.1:7400",
//		Server:  server.Config{Directory: "data"},
//	})
//	…
//	err = s.Close(ctx)
//
// A new server belongs to no cluster, and refuses requests with reason NO_CLUSTER, until it creates one
// (Cluster.Bootstrap) or joins one (Cluster.Join). With [Config.Members] it does either by itself.
//
// With [Config.Machine] the service runs a custom machine, a program's own state machine, instead of the store, with
// the same sessions, reads and operators' commands. docs/embed/first-program.md builds such a program.
//
// docs/program/reads.md explains the kinds of reads, docs/reference/errors.md the errors. Package statemachine/session
// detects repeated commands.
//
// # Design
//
// This package holds the settings, and connects the parts in its folder internal. docs/internals/architecture.md says
// what each part owns.
//
// gRPC and HTTP share one port, so that a firewall needs one rule, and gRPC keeps its own transport, which is faster
// than net/http. A gRPC call costs more than a replicated write, so the pipeline carries the requests of many callers.
// Watchers pull from the store's history, and need no queues. Changes of members compare the present members with the
// wanted ones, so they can be repeated.
//
// # Compatibility
//
// Stable: programs that use this package keep working in every later release.
package service
