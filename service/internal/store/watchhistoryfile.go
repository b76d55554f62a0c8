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

// savedEventsBytesMax limits the keys and values in the file.
const savedEventsBytesMax = 64 << 20

// A savedWatchHistory holds consecutive changes of a cluster.
type savedWatchHistory struct {
	cluster uint64
	origin  uint64 // see [Store.origin]; the file has it as the response's revision
	events  []kv.Event
}

// loadEvents returns the events of [datadir.Events], or nil. The file holds an [api.WatchResponse], and its CRC-32,
// little endian, continued from [directoryChecksum].
func loadEvents(directory *datadir.Directory) *savedWatchHistory {
	content, _ := directory.Read(datadir.Events)
	return decodeEvents(content, directoryChecksum(directory))
}

// directoryChecksum covers the names, sizes and times of the directory's other files. If an older copy is written over
// them, the events are of a history that was abandoned.
func directoryChecksum(directory *datadir.Directory) uint32 {
	sum := crc32.NewIEEE()
	files, _ := directory.List() // with fewer files the checksum differs
	for _, file := range files {
		if info, err := file.Info(); err == nil && !file.IsDir() && !strings.HasPrefix(file.Name(), datadir.Events) {
			fmt.Fprintln(sum, file.Name(), info.Size(), info.ModTime().UnixNano())
		}
	}
	return sum.Sum32()
}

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

// events is [kv.Store.Events] with the saved events in front of the store's. It runs in the server's goroutine.
func (s *Store) events(into []kv.Event, after uint64, limit int) ([]kv.Event, error) {
	into, err := s.machine.store.Events(into, after, limit)
	forgotten, is := errors.AsType[*kv.CompactedError](err)
	saved := s.machine.savedHistory.Load()
	if !is || saved == nil || saved.cluster != s.cluster() {
		return into, err
	}
	first := saved.events[0].Revision
	switch {
	case forgotten.Oldest < first || forgotten.Oldest-first >= uint64(len(saved.events)): // they don't reach the store's
		return into, err
	case after+1 < first:
		return into, &kv.CompactedError{Since: after, Oldest: first - 1}
	}
	missing := saved.events[after+1-first : forgotten.Oldest+1-first]
	missing = missing[:min(limit, len(missing))]
	return s.machine.store.Events(append(into, missing...), forgotten.Oldest, limit-len(missing))
}

// origin returns the revision before the first change of a restored cluster. It is 0 for any other cluster, and may be
// once that change is forgotten.
func (s *Store) origin() uint64 {
	origin := s.machine.origin.Load()
	if saved := s.machine.savedHistory.Load(); origin == 0 && saved != nil && saved.cluster == s.cluster() {
		return saved.origin
	}
	return origin
}

// dropSavedEvents frees the saved events once the store remembers as many newer ones.
func (s *Store) dropSavedEvents(remembered int) {
	if saved := s.machine.savedHistory.Load(); saved != nil &&
		s.machine.View().Revision() > saved.events[len(saved.events)-1].Revision+uint64(remembered) {
		s.machine.savedHistory.Store(nil)
	}
}

// SaveEvents writes the file after the server has ended.
func (s *Store) SaveEvents(directory *datadir.Directory, remembered int) error {
	revision := s.machine.View().Revision()
	if revision == 0 { // No key has changed.
		return nil
	}
	events, err := s.events(nil, revision-min(revision, uint64(remembered)), remembered)
	if forgotten, is := errors.AsType[*kv.CompactedError](err); is {
		events, _ = s.events(nil, forgotten.Oldest, remembered) // these are remembered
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

// latestEvents returns the last events, back to the one with which their keys and values reach a number of bytes.
func latestEvents(events []kv.Event, bytesMax int) (latest []*api.Event) {
	for i, bytes := len(events)-1, 0; i >= 0 && bytes < bytesMax; i-- {
		latest = append(latest,
			&api.Event{Item: operations.ItemOf(&events[i].Item), Deleted: events[i].Deleted, More: events[i].More})
		bytes += len(events[i].Key) + len(events[i].Value)
	}
	slices.Reverse(latest)
	return latest
}
