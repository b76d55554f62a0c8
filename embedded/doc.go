// Package embedded runs a server of the cluster on a microcontroller: without a heap,
// without an operating system, asleep when there is nothing to do.
//
// A [Node] is the server: the core with its driver, a state machine, a store,
// a link to its peers, and the pending requests. An [Executor] runs it and the
// board's other tasks, such as the network and the console, in turn on one
// processor. An [Output] is an actuator that at most one board may drive. A [Caller]
// has commands applied exactly once, from any board.
//
//	node.Init(&settings, &deps, &memory)
//	refusal := node.Start() // raft.EmptyStore: it waits for Bootstrap or Join
//	executor.Init(processor(0))
//	server = executor.Add(task(0)) // whose Poll hands frames to node.Receive and calls node.Poll
//	executor.Run()
//
// All of it is plain structs in memory that the program declares, and runs on the host
// as well. Nothing here allocates, and the package links without a heap.
// Package application has the ready-made program, and docs/embed/porting.md explains how to add a board.
//
// Stable: programs that use this package keep working in every later release.
package embedded
