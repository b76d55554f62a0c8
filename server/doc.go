// Package server runs one member of a cluster as part of a program: the core and its
// driver as they are, a log on disk, links to the peers, and the program's own state
// machine.
//
//	s, err := server.New(&server.Config{Directory: "data", Address: "10.0.0.1:7300"}, machine)
//	…
//	response, err := s.Propose(ctx, command)
//	err = s.Read(ctx, raft.Linearizable, func() { answer = machine.Look() })
//	…
//	err = s.Close(ctx)
//
// A server with an empty directory belongs to no cluster. [Server.Bootstrap] makes it an initial member of
// a new one. [Server.Join] makes it a new member, which takes part once the cluster has added it. Package service does all
// that by itself, and adds clients: begin there unless your program has a protocol of its own.
//
// [Server.Lead] runs work that only the leader does, and [Server.Applied] waits for changes.
//
// One goroutine, in mainloop.go, owns the driver, the log and the state machine, so a machine needs no locks.
// Messages of peers, results of the disk and requests of callers are passed to it as events. It waits for none
// of them. While a call of the machine takes long, a second goroutine keeps the server in its cluster.
//
// Stable: programs that use this package keep working in every later release.
package server
