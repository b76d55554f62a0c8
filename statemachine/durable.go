package statemachine

// A Durable machine keeps its state in a database. After a restart, a server continues where that database has ended,
// and does not load its snapshot.
//
// Apply collects its changes in an open transaction, and Commit ends that. The log already has the commands, so a
// server answers them at once, and commits many together: after 10 ms or as long as the last Commit took, and before any
// query, read, snapshot or restore. Loading a snapshot must replace the database completely or not at all, even if the
// power fails.
//
// A transaction also ends with its 8,192nd command, and with the command that brings it to 4 MiB. That holds in a
// restore and a recovery too. Only a batch of adapters/hashicorp is never divided.
//
// Each server ends its transactions at other commands. So no command may undo an earlier one, act differently after a
// Commit, or make Commit fail. [Declared.CommitEachCommand] lifts the first two of these rules.
//
// The database belongs to one member, like the data directory. To replace the member, move both aside together.
type Durable interface {
	// Commit stores the record under the key, in place of an earlier one, in the same transaction as all changes since
	// the last Commit. Records hold the applied index and the clients' sessions, under at most 1,024 short keys.
	// Snapshots may contain them or not. An error stops the server.
	Commit(key string, record []byte) error
	// Record returns a copy of what was last committed under a key, or nil.
	Record(key string) ([]byte, error)
}
