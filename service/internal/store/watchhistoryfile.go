package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/service/internal/operations"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// The saved watch history
//
// The watch history is not part of a snapshot, so a restarted server rebuilds only the changes since its last snapshot.
// After a rolling restart, no server might have the changes that a watch needs in order to resume. So a server that
// shuts down cleanly saves its history in a file, and after the restart it serves the saved changes in front of those
// that the store retains:
//
//	saved changes     |-------------------|
//	store's history                |-------------------|-->
//	served            |==saved=====|=======store=======|
//
// The file is only a cache. Ignoring it at worst ends a watch with FORGOTTEN, whereas using a wrong file would deliver
// changes that never happened. The saved changes are therefore served only if all of these hold:
//
//   - The file is intact, and no other file in the data directory changed while the server was down.
//   - The changes have consecutive revisions, and belong to this server's cluster.
//   - They reach the store's history without a gap.

// savedEventsBytesMax limits the total size of the keys and values in the file. The file may exceed it by one change.
const savedEventsBytesMax = 64 << 20

// A savedWatchHistory is the content of the file: at least one change of a cluster, with consecutive revisions. It is
// never modified after it is loaded.
type savedWatchHistory struct {
	cluster uint64
	// origin is what [Store.origin] returned before the restart. The file stores it as the response's revision.
	origin uint64
	events []kv.Event
}

// loadEvents returns the history in the file [datadir.Events], or nil if the file is missing or invalid. The file holds
// an encoded [api.WatchResponse] and then its little-endian CRC-32, which starts from [directoryChecksum].
func loadEvents(directory *datadir.Directory) *savedWatchHistory {
	content, _ := directory.Read(datadir.Events)
	return decodeEvents(content, directoryChecksum(directory))
}

// directoryChecksum returns a checksum of the names, sizes and modification times of the directory's other files. It
// invalidates the saved changes if an older copy of the directory is written over those files, because the changes then
// belong to a history that was abandoned.
func directoryChecksum(directory *datadir.Directory) uint32 {
	sum := crc32.NewIEEE()
	// An error can be ignored: with fewer files, the checksum differs and the saved changes are not used.
	files, _ := directory.List()
	for _, file := range files {
		if info, err := file.Info(); err == nil && !file.IsDir() && !strings.HasPrefix(file.Name(), datadir.Events) {
			fmt.Fprintln(sum, file.Name(), info.Size(), info.ModTime().UnixNano())
		}
	}
	return sum.Sum32()
}

// decodeEvents parses the content of the file, whose checksum starts from seed. It returns nil unless the content is
// intact and holds consecutive changes.
func decodeEvents(content []byte, seed uint32) *savedWatchHistory {
	var message api.WatchResponse
	end := len(content) - crc32.Size
	if end < 0 || crc32.Update(seed, crc32.IEEETable, content[:end]) != binary.LittleEndian.Uint32(content[end:]) ||
		proto.Unmarshal(content[:end], &message) != nil || len(message.GetEvents()) == 0 {
		return nil
	}
	saved := &savedWatchHistory{cluster: message.GetCluster(), origin: message.GetRevision()}
	for i, event := range message.GetEvents() {
		item := event.GetItem()
		if item.GetRevision() == 0 || i > 0 && item.GetRevision() != saved.events[i-1].Revision+1 {
			return nil
		}
		saved.events = append(saved.events,
			kv.Event{Item: kv.Item{
				Key: item.GetKey(), Value: item.GetValue(), Revision: item.GetRevision(),
			}, Deleted: event.GetDeleted(), More: event.GetMore()})
	}
	return saved
}

// events is like [kv.Store.Events], but takes changes that the store no longer retains from the saved history. No
// command may be applied meanwhile, so call it within a read of the server, or after the server has ended.
func (s *Store) events(into []kv.Event, after uint64, limit int) ([]kv.Event, error) {
	into, err := s.machine.store.Events(into, after, limit)
	forgotten, is := errors.AsType[*kv.CompactedError](err)
	saved := s.machine.savedHistory.Load()
	if !is || saved == nil || saved.cluster != s.cluster() {
		return into, err
	}
	first := saved.events[0].Revision
	// The saved changes are useful only if they include the revision after which the store's history begins.
	switch {
	case forgotten.Oldest < first || forgotten.Oldest-first >= uint64(len(saved.events)):
		return into, err
	case after+1 < first:
		return into, &kv.CompactedError{Since: after, Oldest: first - 1}
	}
	missing := saved.events[after+1-first : forgotten.Oldest+1-first]
	missing = missing[:min(limit, len(missing))]
	return s.machine.store.Events(append(into, missing...), forgotten.Oldest, limit-len(missing))
}

// origin returns the revision before the first change of a restored cluster, and 0 for any other cluster. Once that
// first change has left the history, origin may return 0 for a restored cluster too.
func (s *Store) origin() uint64 {
	origin := s.machine.origin.Load()
	if saved := s.machine.savedHistory.Load(); origin == 0 && saved != nil && saved.cluster == s.cluster() {
		return saved.origin
	}
	return origin
}

// dropSavedEvents frees the saved history once more than remembered changes have followed it, which is a full history
// of newer changes.
func (s *Store) dropSavedEvents(remembered int) {
	if saved := s.machine.savedHistory.Load(); saved != nil &&
		s.machine.View().Revision() > saved.events[len(saved.events)-1].Revision+uint64(remembered) {
		s.machine.savedHistory.Store(nil)
	}
}

// SaveEvents saves up to remembered of the latest changes in the data directory, so that watches can resume after a
// restart. [OpenMachine] loads them. SaveEvents writes nothing if there are no changes, or if the server has no
// cluster.
//
// Call it only after the server has ended, because any later change to the directory's other files invalidates the
// saved changes.
func (s *Store) SaveEvents(directory *datadir.Directory, remembered int) error {
	revision := s.machine.View().Revision()
	// At revision 0, no key has ever changed, so there is nothing to save.
	if revision == 0 {
		return nil
	}
	events, err := s.events(nil, revision-min(revision, uint64(remembered)), remembered)
	if forgotten, is := errors.AsType[*kv.CompactedError](err); is {
		// The history is shorter than requested. Reading from its oldest revision can't fail.
		events, _ = s.events(nil, forgotten.Oldest, remembered)
	}
	message := &api.WatchResponse{Cluster: s.cluster(), Events: latestEvents(events, savedEventsBytesMax)}
	if len(events) == 0 || message.GetCluster() == 0 {
		return nil
	}
	message.Revision = s.origin()
	content, err := proto.Marshal(message)
	if err != nil {
		return err
	}
	return directory.Write(datadir.Events,
		binary.LittleEndian.AppendUint32(content, crc32.Update(directoryChecksum(directory), crc32.IEEETable, content)))
}

// latestEvents converts the last of the given events, in their original order. It goes back until their keys and values
// total at least bytesMax, or until it has taken them all.
func latestEvents(events []kv.Event, bytesMax int) (latest []*api.Event) {
	for i, bytes := len(events)-1, 0; i >= 0 && bytes < bytesMax; i-- {
		latest = append(latest,
			&api.Event{Item: operations.ItemOf(&events[i].Item), Deleted: events[i].Deleted, More: events[i].More})
		bytes += len(events[i].Key) + len(events[i].Value)
	}
	slices.Reverse(latest)
	return latest
}
