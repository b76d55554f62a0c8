package server

import (
	"fmt"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/wording"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/storage/wal"
)

// storedKind returns the kind of state machine that the file [datadir.Owner] names, or "" if there is no such file. The
// log does not say whom its commands are for, and the wrong kind of state machine would ignore or misread them, and
// discard them with its first snapshot.
func storedKind(directory *datadir.Directory) hosting.Kind {
	content, _ := directory.Read(datadir.Owner)
	return hosting.KindIn(content)
}

// checkKind returns an error if a directory with a log is known to belong to another kind of state machine than own.
// Directories of release 0.6.0 don't name their kind, but a service of that release could not run a custom state
// machine.
func checkKind(own hosting.Kind, directory *datadir.Directory) error {
	owner := storedKind(directory)
	switch found := owner.InWords(); {
	case owner == hosting.Custom && own != hosting.Custom:
		return fmt.Errorf("server: %s holds the data of %s, not of %s: open it with the application that wrote it, "+
			"or save its data with 'driftless cluster recover' or package backup", directory, found, own.InWords())
	case found != "" && owner != own:
		return fmt.Errorf("server: %s holds the data of %s, not of %s: open it with the application that wrote it", directory, found, own.InWords())
	case found == "" && own == hosting.Custom:
		return fmt.Errorf("server: %s holds a log, and no file %q says that it was written with Config.Machine: "+
			"if it was, write %q into that file; otherwise choose another directory", directory, datadir.Owner, hosting.Custom)
	}
	return nil
}

// checkUnmarkedLog keeps the key-value store from opening a directory of release 0.6.0 that belongs to another
// application. Such a directory does not name its kind, so the function returns an error if the log has commands, but
// none for the store. A directory with a snapshot needs no such check, because the snapshot names its format.
//
// The result isProven reports that the file [datadir.Owner] is missing, and that the commands are the store's.
func checkUnmarkedLog(
	hosted *hosting.Descriptor, directory *datadir.Directory, log *wal.Log, stored *raft.Stored,
) (isProven bool, err error) {
	if hosted.Classify == nil || storedKind(directory) == hosting.Store || stored.Snapshot.Index > 0 {
		return false, nil
	}
	const enough = 100
	var entries [raft.MaxBatch]raft.Entry
	own, foreign := 0, 0
	for index := stored.Base + 1; index <= stored.Last && own < enough; {
		count := log.Entries(index, stored.Last, chunkBytes, entries[:])
		for _, e := range entries[:count] {
			if e.Kind != raft.Command || len(e.Data) <= applier.CommandHeaderBytes || e.Data[0] != applier.ProgramCommand {
				continue
			}
			if isOwn, isForeign := hosted.Classify(e.Data[applier.CommandHeaderBytes:]); isOwn {
				own++
			} else if isForeign {
				foreign++
			}
		}
		index += raft.Index(max(count, 1)) // A count of 0 means that this entry's data is lost, so it is skipped.
	}
	// A store of 0.6.0 may have foreign commands beside its own, since it ignored those proposed through
	// Service.Server.
	if own == 0 && foreign > 0 {
		return false, fmt.Errorf("server: %s holds %s, and none is for %s: open it with the application that wrote "+
			"it, or write %q into its file %q to drop them",
			directory, wording.Plural(foreign, "command"), hosting.Store.InWords(), hosting.Store, datadir.Owner)
	}
	return own > 0 && foreign == 0, nil
}

// checkDirectory returns an error if the log belongs to another kind of state machine. If the commands prove that a
// directory of release 0.6.0 belongs to the key-value store, it records that for later starts.
func (r *replica) checkDirectory(hosted *hosting.Descriptor) error {
	if err := checkKind(hosted.Kind, r.directory); err != nil {
		return err
	}
	isProven, err := checkUnmarkedLog(hosted, r.directory, r.log, &r.stored)
	if isProven {
		_ = r.directory.Write(datadir.Owner, []byte(hosting.Store)) // A full disk must not prevent the start.
	}
	return err
}
