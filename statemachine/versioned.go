package statemachine

// Versioned is the optional interface of a state machine that supports rolling upgrades, in which servers are upgraded
// one at a time while clients keep writing. Name it in [Declared.Versions]. A state machine without these methods has
// version 1.
//
// Give each new kind of command the next version number. The leader rejects such a command until all members run that
// version and the upgrade has been finalized with "driftless cluster finalize-upgrade". No server therefore has to
// apply a command that it does not know. A new cluster begins with the newest version that all of its members support.
//
// A new version must apply the older commands exactly as before. Until it has applied a new command, it must also write
// snapshots that the older version can read. See docs/embed/ship.md for the steps of an upgrade.
//
// If the methods are not named in a [Declared] and have the wrong signatures, a server ignores them, normally with a
// warning. If Version returns 2 or more in that case, the server refuses to start.
type Versioned interface {
	// Version returns the newest version whose commands this binary can apply. Versions begin at 1.
	Version() uint32
	// Needs returns the lowest version that can apply command. For a command that this binary does not know, it must
	// return a number greater than Version. Needs must not use the state, because any goroutine may call it at any
	// time, even while another method is running.
	Needs(command []byte) uint32
}
