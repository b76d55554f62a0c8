package server

import (
	"fmt"
	"strings"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal"
)

// The contents of [datadir.Owner].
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

// storedOwner returns the content of the file, if there is one. One that was written by hand may end in a newline.
func storedOwner(directory *datadir.Directory) string {
	content, _ := directory.Read(datadir.Owner)
	return strings.TrimSpace(string(content))
}

// checkOwner returns an error if a directory with a log is known to be of another kind of machine. Those of 0.6.0 don't
// say, but that release had no custom machines.
func (r *replicatedState) checkOwner(directory *datadir.Directory) error {
	owner := storedOwner(directory)
	switch found, known := ownerNames[owner]; {
	case owner == customOwner && r.owner() != customOwner:
		return fmt.Errorf("server: %s holds the data of %s, not of %s: open it with the program that wrote it, "+
			"or save its data with 'driftless cluster recover' or package backup", directory, found, ownerNames[r.owner()])
	case known && owner != r.owner():
		return fmt.Errorf("server: %s holds the data of %s, not of %s: open it with the program that wrote it", directory, found, ownerNames[r.owner()])
	case !known && r.owner() == customOwner:
		return fmt.Errorf("server: %s holds a log, and no file %q says that it was written with Config.Machine: "+
			"if it was, write %q into that file; otherwise choose another directory", directory, datadir.Owner, customOwner)
	}
	return nil
}

// A commandClassifier is the key-value store. A command may prove neither that it is the store's own nor that it is not.
type commandClassifier interface {
	Classify(command []byte) (isOwn, isForeign bool)
}

// checkUnmarkedLog keeps the store from a directory of 0.6.0 that has commands, but none of the store. A snapshot needs no
// such check, since it names its format. isProven: the commands are the store's, and the file is missing.
func (r *replicatedState) checkUnmarkedLog(directory *datadir.Directory, log *wal.Log, stored *raft.Stored) (isProven bool, err error) {
	store, is := r.program.(commandClassifier)
	if !is || !r.framed || storedOwner(directory) == storeOwner || stored.Snapshot.Index > 0 {
		return false, nil
	}
	const enough = 100
	var entries [raft.MaxBatch]raft.Entry
	own, foreign := 0, 0
	for index := stored.Base + 1; index <= stored.Last && own < enough; {
		count := log.Entries(index, stored.Last, chunkBytes, entries[:])
		for _, e := range entries[:count] {
			if e.Kind != raft.Command || len(e.Data) <= commandHeaderBytes || e.Data[0] != programCommand {
				continue
			}
			if isOwn, isForeign := store.Classify(e.Data[commandHeaderBytes:]); isOwn {
				own++
			} else if isForeign {
				foreign++
			}
		}
		index += raft.Index(max(count, 1)) // 0: the data of this entry is lost
	}
	if own == 0 && foreign > 0 { // the store of 0.6.0 may have both: it ignored what was proposed through Service.Server
		return false, fmt.Errorf("server: %s holds %d commands, and none is for %s: open it with the program that wrote it, or write %q into its file %q to drop them",
			directory, foreign, ownerNames[storeOwner], storeOwner, datadir.Owner)
	}
	return own > 0 && foreign == 0, nil
}

// checkDirectory returns an error if the log is that of another kind of machine.
func (r *replica) checkDirectory() error {
	if err := r.state.checkOwner(r.directory); err != nil {
		return err
	}
	isProven, err := r.state.checkUnmarkedLog(r.directory, r.log, &r.stored)
	if isProven {
		_ = r.directory.Write(datadir.Owner, []byte(storeOwner)) // a full disk must not prevent the start
	}
	return err
}
