package server

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/driftless-raft/driftless/internal/protocol"
)

// ownerFile names the kind of machine for which a directory's log was begun. A log does not say which machine its commands
// are for. The wrong one would ignore or misread them, and drop them with its first snapshot.
const ownerFile = "package"

// The contents of the file.
const (
	serverOwner = "server"
	storeOwner  = "service"
	customOwner = "service-machine"
)

// ownerNames are for errors.
var ownerNames = map[string]string{
	serverOwner: "a state machine that uses package server directly",
	storeOwner:  "the key-value store",
	customOwner: "a program's own state machine in package service",
}

// owner returns the content of the file for this machine.
func (r *replicatedState) owner() string {
	switch {
	case protocol.IsCustom(r.program):
		return customOwner
	case r.framed:
		return storeOwner
	}
	return serverOwner
}

// checkOwner returns an error if a directory with a log is known to be of another kind of machine. Those of 0.6.0 don't
// say, but that release had no custom machines.
func (r *replicatedState) checkOwner(directory string) error {
	content, _ := os.ReadFile(filepath.Join(directory, ownerFile))
	switch found, known := ownerNames[string(content)]; {
	case known && string(content) != r.owner():
		return fmt.Errorf("server: %s holds the data of %s, not of %s: open it with the program that wrote it", directory, found, ownerNames[r.owner()])
	case !known && r.owner() == customOwner:
		return fmt.Errorf("server: %s holds a log, and no file %q says that it was written with Config.Machine: choose another directory", directory, ownerFile)
	}
	return nil
}
