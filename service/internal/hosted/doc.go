// Package hosted wraps a state machine in a table of client sessions, so that a command that is retried in a session is
// applied only once.
//
// A client that gets no response can't know whether its command was applied, and sends it again. So a command may carry
// a session ID and a sequence number, and the table remembers the last sequence number and response of each session.
// The table is part of the replicated state: it changes only through commands in the log, and is saved together with
// the inner state machine, so all members agree on which commands are repetitions.
//
// The first byte of a command chooses its route:
//
//	DirectCommand   ---------------------------->  inner state machine
//	SessionCommand  --->  table of sessions  --->  inner state machine, unless the table answers by itself
//
// [SessionMachine] implements this routing. [Custom] builds on it to host an application's state machine, and package
// store builds the key-value store on it.
package hosted
