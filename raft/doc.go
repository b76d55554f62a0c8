// Package raft is the Raft consensus algorithm as a pure function of its
// inputs, after Diego Ongaro's dissertation "Consensus: Bridging Theory and
// Practice" (2014). Section numbers in comments are the dissertation's.
//
// A [Node] is one server's state: flat, of fixed capacity, copied by assignment.
// [Node.Step] takes the time and one [Input], changes the node and fills [Effects]: what
// to write and what to send. It does no I/O, reads no clock and allocates nothing.
// [Node.Deadline] returns when its next timer fires.
//
// An application (a server, a board, a simulator) seldom calls Step itself. It implements
// three interfaces, the ports [Clock], [Storage] and [Transport], and passes them to a
// [Driver]. The driver steps the node, moves entry data between the ports, and holds each
// message until the write it depends on is durable.
//
//	var driver raft.Driver
//	if refusal := driver.Start(settings, clock, storage, transport); refusal.Code != raft.OK {
//		return refusal
//	}
//	first, term, refusal := driver.Propose(entries)
//	… // unless it was refused, each entry i has its own fate:
//	if refusal.Code == raft.OK && driver.Node().Fate(first+raft.Index(i), term) == raft.Committed { … }
//
// An empty store may belong to a new server or to one that lost its disk. The example
// shows how to start in either case. A store that went back in time, such as a backup or a
// copied disk, has forgotten votes and entries, too, and the driver can't tell: never start
// it, but empty it and join. Nor may two drivers run as the same member.
//
// A Driver is not safe for concurrent use: one goroutine, or one task of an
// executor, owns it.
//
// Stable: programs that use this package keep working in every later release.
package raft
