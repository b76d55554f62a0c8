package servers

import (
	"fmt"
	"syscall"
)

// allowOpenFiles makes room for the connections of some clients, in this process and in the servers that it starts.
func allowOpenFiles(clients int) error {
	const otherFiles = 200
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return err
	}
	// A client needs a connection to each server, and may open a second one beside each that it suspects.
	needed, wanted := uint64(nodes*clients+otherFiles), uint64(2*nodes*clients+otherFiles)
	if limit.Cur >= wanted { // Go has raised the soft limit to the hard limit already.
		return nil
	}
	// Raising the hard limit takes a privilege. Without the privilege, a dial that finds no file is counted as failed.
	err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: wanted, Max: max(wanted, limit.Max)})
	if err != nil && limit.Cur < needed {
		return fmt.Errorf("%d clients need %d open files, and the limit is %d: raise it with 'ulimit -n' (%w)",
			clients, needed, limit.Cur, err)
	}
	return nil
}
