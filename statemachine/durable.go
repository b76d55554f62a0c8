package statemachine

// Durable is the optional interface of a state machine that keeps its state in a database, such as SQLite or bbolt.
// Name it in [Declared.Database]. The server stores small records of its own progress in the same transactions as your
// data. After a restart, it reads the records and continues after the last command that the database contains, instead
// of loading a snapshot.
//
// Apply makes its changes in an open transaction, which it begins if necessary, and Commit ends that transaction. The
// commands are already safe in the log, so a server responds to them at once, and commits many of them together. It
// calls Commit:
//
//   - 10 ms after the transaction began, or after as long as the previous Commit took, if that is longer.
//   - Before any query, read, snapshot or restore.
//   - Once the transaction has 8,192 commands or 4 MiB of commands, at the latest. These limits also apply during a
//     restore and during disaster recovery. The only exception is a batch of package adapters/hashicorp, which is never
//     split.
//
// Each server therefore ends its transactions at different commands. For all servers to reach the same state, a command
// must not roll back earlier commands, must not behave differently after a Commit, and must not cause Commit to fail.
// [Declared.CommitEachCommand] lifts the first two of these rules.
//
// Restoring a snapshot must replace the database completely or not at all, even if the power fails.
//
// The database belongs to one member, like the data directory. To replace the member, move both aside together. See
// docs/embed/database.md for a guide.
type Durable interface {
	// Commit stores record under key, replacing any earlier record with that key, and commits it in one transaction
	// with all changes since the previous Commit. It must begin a transaction if none is open. An error stops the
	// server.
	//
	// The records hold the index of the last applied entry and the clients' sessions, under at most 1,024 short keys.
	// Keep them where no command can modify them. It does not matter whether your snapshots include them.
	Commit(key string, record []byte) error
	// Record returns a copy of the record that was last committed under key. If there is no such record, it returns nil
	// and no error.
	Record(key string) ([]byte, error)
}
