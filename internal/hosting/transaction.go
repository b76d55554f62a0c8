package hosting

// A transaction is full at commitBytes of commands. A database limits the number of its changes too, so a command
// counts as at least commandBytesMin. [statemachine.Durable] states both bounds.
const (
	commitBytes     = 4 << 20
	commandBytesMin = 512
)

// A Transaction applies commands to a program, and ends the transaction of its database when that is full. Servers,
// restores, recoveries and package simtest all use it, so that a database meets the same limits everywhere.
type Transaction struct {
	Program *Program
	// Commit stores a record with the changes so far. It is called only for a program with a database.
	Commit func() error

	bytes int
}

// Apply calls apply, which applies the command, and then commits if a commit is due. A batch is never split across
// transactions: inBatch says that another command of the same batch follows.
func (t *Transaction) Apply(command []byte, inBatch bool, apply func()) error {
	apply()
	t.bytes += max(len(command), commandBytesMin)
	if inBatch || !t.Program.CommitsEach && t.bytes < commitBytes {
		return nil
	}
	return t.End()
}

// End commits the transaction, if the state machine has a database.
func (t *Transaction) End() error {
	t.bytes = 0
	if t.Program.Database == nil {
		return nil
	}
	return t.Commit()
}
