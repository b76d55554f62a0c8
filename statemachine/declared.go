package statemachine

// Declared is a machine with its abilities named, so that the compiler checks them and no wrapper hides them. Pass it
// wherever a machine is taken, and do not wrap it in a type of your own.
//
//	statemachine.Declared{Machine: statemachine.Adapt(db), Database: db, Versions: db}
//
// An ability that is left out is looked for among the methods of Machine.
type Declared struct {
	Machine

	Database Durable
	// CommitEachCommand gives each command a transaction of its own, also in a recovery. Set it if a command can undo
	// earlier ones of its transaction, as INSERT OR ROLLBACK does in SQLite.
	CommitEachCommand bool
	Versions          Versioned
	// Digest is the method of a [Digester]. Servers with and without it take each other for diverged, so a running
	// cluster must be stopped to add it.
	Digest func() uint64
}

// undeclared returns the machine that has the methods for snapshots.
func undeclared(m Machine) Machine {
	switch d := m.(type) {
	case Declared:
		return undeclared(d.Machine)
	case *Declared:
		return undeclared(d.Machine)
	}
	return m
}
