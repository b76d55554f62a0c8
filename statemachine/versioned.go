package statemachine

// A Versioned machine can be upgraded one server at a time, while clients write. Give each new kind of command the next
// version. A leader refuses such a command until all members have that version, and `driftless cluster
// finalize-upgrade` has put it in force. A new cluster begins with the version that all its members have.
//
// A machine without these methods has version 1. A new version must apply the older commands as before, and write
// snapshots that the older program reads until it has applied a new command.
type Versioned interface {
	// Version returns the newest version whose commands this program can apply.
	Version() uint32
	// Needs returns the version that has introduced a command, or more than Version if this program does not know the
	// command. It must not use the state, because any goroutine may call it at any time.
	Needs(command []byte) uint32
}
