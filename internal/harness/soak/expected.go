package soak

import (
	"fmt"
	"strconv"
	"strings"
	"sync"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

const (
	keys      = 64
	keyPrefix = "soak/"
)

// versions has a number for each key: how often it was written.
type versions [keys]uint64

// expectedValues knows which values a key may have. Each key has one writer, which writes version n+1 only once version n is
// confirmed. So two numbers per key take the place of a history.
type expectedValues struct {
	mutex sync.Mutex
	known versions // known are the versions that any client has seen confirmed, even by a read or a watch.
	tried versions // sent to the cluster
}

func keyName(key int) string { return keyPrefix + strconv.Itoa(key) }

func valueOf(key int, version uint64) []byte {
	return fmt.Appendf(nil, "%d of %s", version, keyName(key))
}

// finding returns an error that blames the cluster, rather than the machine that runs the test.
func finding(format string, arguments ...any) error {
	return verdict.FindingError(fmt.Sprintf(format, arguments...))
}

// oldestAllowed returns the oldest versions that a read may return if it begins now.
func (l *expectedValues) oldestAllowed() versions {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.known
}

// markSent notes that a version is about to be sent.
func (l *expectedValues) markSent(key int, version uint64) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.tried[key] = version
}

// confirm notes that a client has seen an item, and returns its key and version. A writer must have sent it.
func (l *expectedValues) confirm(item client.Item) (key int, version uint64, err error) {
	key, _ = strconv.Atoi(strings.TrimPrefix(item.Key, keyPrefix)) // both numbers are checked below
	number, _, _ := strings.Cut(string(item.Value), " ")
	version, _ = strconv.ParseUint(number, 10, 64)
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if key < 0 || key >= keys || item.Key != keyName(key) || string(item.Value) != string(valueOf(key, version)) || version > l.tried[key] {
		return 0, 0, finding("invented: no client has written %.40q to %.40q", item.Value, item.Key)
	}
	l.known[key] = max(l.known[key], version)
	return key, version, nil
}

// checkRead checks the result of a read that began when version floor of the key was already confirmed.
func (l *expectedValues) checkRead(key int, floor uint64, item client.Item, found bool) (err error) {
	version := uint64(0)
	if found {
		item.Key = keyName(key)
		_, version, err = l.confirm(item)
	}
	if err == nil && version < floor {
		return finding("stale: a read returned version %d of %s after version %d was acknowledged", version, keyName(key), floor)
	}
	return err
}

// checkAll checks all items of a source, such as a backup, that was read after the versions in floor were confirmed. It
// returns the items' versions and revisions.
func (l *expectedValues) checkAll(source string, floor *versions, items []client.Item) (found, revisions versions, err error) {
	for _, item := range items {
		key, version, err := l.confirm(item)
		if err != nil {
			return found, revisions, err
		}
		found[key], revisions[key] = version, item.Revision
	}
	for key, version := range found {
		if version < floor[key] {
			return found, revisions, finding("lost: %s has version %d of %s after version %d was acknowledged", source, version, keyName(key), floor[key])
		}
	}
	return found, revisions, nil
}
