package hosted

import (
	"hash/maphash"
	"maps"
	"sync"

	"github.com/driftless-raft/driftless/internal/digest"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// reusedNumbers finds the commands that the table of sessions drops because another command had their sequence number.
// The table answers them with that command's response, and must go on doing so: members compare their responses, also
// with 0.6.0. Since release 3, snapshots keep the last command of each session: see storedsessions.go.
type reusedNumbers struct {
	last map[uint64]numberedCommand // by session; only for the goroutine that applies commands

	mutex   sync.Mutex
	dropped recent[struct{}] // by the command's fingerprint, which covers session and sequence number
	numbers recent[struct{}] // of those commands, by session and sequence number: others need not be hashed again
}

// A numberedCommand is known by two hashes. The digest is stored, so it is the same everywhere, and another application
// could forge it. The fingerprint depends on a secret of this process. It is 0 for a command that was loaded.
type numberedCommand struct{ sequence, digest, fingerprint uint64 }

var fingerprintSeed = maphash.MakeSeed()

func fingerprintOf(command []byte) uint64 { return maphash.Bytes(fingerprintSeed, command) | 1 }

func hashesOf(command []byte) (sum, fingerprint uint64) {
	return digest.Of(command), fingerprintOf(command)
}

func (c numberedCommand) differsFrom(earlier numberedCommand) bool {
	return c.digest != earlier.digest || earlier.fingerprint != 0 && c.fingerprint != earlier.fingerprint
}

// observe takes in a command that was applied, and its response.
func (r *reusedNumbers) observe(table *session.Machine, command, response []byte, hashes func([]byte) (uint64, uint64)) {
	if len(command) == 0 || command[0] != SessionCommand {
		return
	}
	id, sequence, _, ok := session.ParseCommand(command[1:])
	if status, _, _ := session.ParseResponse(response); !ok || status != session.Done && status != session.TooLong {
		return
	}
	this := numberedCommand{sequence: sequence}
	this.digest, this.fingerprint = hashes(command)
	if last := r.last[id]; last.sequence == sequence {
		if this.differsFrom(last) {
			r.mutex.Lock()
			r.dropped.put(this.fingerprint, struct{}{})
			r.numbers.put(digest.Mix(id, sequence), struct{}{})
			r.mutex.Unlock()
		}
		this = last
	}
	if r.last == nil {
		r.last = map[uint64]numberedCommand{}
	}
	r.last[id] = this
	if len(r.last) > 2*table.Sessions() {
		r.forgetEnded(table)
	}
}

func (r *reusedNumbers) forgetEnded(table *session.Machine) {
	maps.DeleteFunc(r.last, func(id uint64, _ numberedCommand) bool {
		_, open := table.Sequence(id)
		return !open
	})
}

// isReused reports whether a command with this session and sequence number was dropped.
func (r *reusedNumbers) isReused(id, sequence uint64) bool {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	_, reused := r.numbers.get(digest.Mix(id, sequence))
	return reused
}

// isDropped reports whether a command of a session got the response of another one.
func (r *reusedNumbers) isDropped(command []byte) bool {
	if id, sequence, _, _ := session.ParseCommand(command[1:]); !r.isReused(id, sequence) {
		return false
	}
	sum := fingerprintOf(command)
	r.mutex.Lock()
	defer r.mutex.Unlock()
	_, dropped := r.dropped.get(sum)
	return dropped
}

// recentMax is as many as the store has sessions.
const recentMax = 1 << 16

// recent is a map that keeps at least the last [recentMax] keys that were put, and at most twice as many.
type recent[V any] struct{ newer, older map[uint64]V }

func (r *recent[V]) put(key uint64, value V) {
	if r.newer == nil || len(r.newer) == recentMax {
		r.newer, r.older = map[uint64]V{}, r.newer
	}
	r.newer[key] = value
}

func (r *recent[V]) get(key uint64) (V, bool) {
	value, found := r.newer[key]
	if !found {
		value, found = r.older[key]
	}
	return value, found
}
