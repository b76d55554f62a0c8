package statemachine

// Declared is a state machine together with an explicit list of its optional interfaces. The compiler checks the method
// signatures of the listed interfaces, and no wrapper can hide them from the server.
//
//	statemachine.Declared{Machine: statemachine.Adapt(db), Database: db, Versions: db}
//
// Pass a Declared, or a pointer to it, wherever a [Machine] is expected. Don't wrap it in a type of your own, because
// that would hide its fields. To add a wrapper, for example for logging, pass the wrapper to [Adapt].
//
// Only Machine is required. If Database, Versions or Digest is nil, the server looks for the corresponding methods on
// Machine, or on the value that was passed to Adapt.
type Declared struct {
	// Machine is the state machine itself, usually the result of [Adapt].
	Machine

	// Database commits the transactions of a state machine that keeps its state in a database. It is usually the same
	// value that was passed to [Adapt].
	Database Durable
	// CommitEachCommand gives each command a transaction of its own, also during disaster recovery. By default, many
	// commands share a transaction, which is faster. Set it if a command can roll back earlier commands of its
	// transaction, as INSERT OR ROLLBACK does in SQLite. A server refuses to start if it is set for a state machine
	// without a database.
	CommitEachCommand bool
	// Versions reports which version of the application each command requires, for rolling upgrades.
	Versions Versioned
	// Digest returns a hash of the state, and must meet the requirements of [Digester.Digest]. A server with a digest
	// and a server without one conclude that their states have diverged, so you must stop the whole cluster to add a
	// digest.
	Digest func() uint64
}

// undeclared returns the state machine inside any [Declared] values. A Declared promotes only the methods of [Machine],
// so a type assertion for [Freezer] or [StreamLoader] needs the inner value.
func undeclared(m Machine) Machine {
	switch d := m.(type) {
	case Declared:
		return undeclared(d.Machine)
	case *Declared:
		return undeclared(d.Machine)
	}
	return m
}
