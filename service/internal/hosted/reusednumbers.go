package hosted

import (
	"hash/maphash"
	"maps"
	"sync"

	"github.com/driftless-raft/driftless/internal/checksum"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// reusedNumbers detects commands that the table of sessions drops because a different command had the same sequence
// number.
//
// That happens if a client misuses a session, for example by sharing it between processes. The table takes the second
// command for a retry, and returns the first command's response, so the client would believe that its command was
// applied. The table itself must keep doing that, because stored logs and digests rely on its responses.
//
// So reusedNumbers only observes, and never changes a response. It remembers hashes of each session's last command, and
// notes a repetition whose hashes differ. The server that proposed the command then asks isDropped, and returns an
// error to its client. From feature level 3, snapshots keep the last command of each session: see storedsessions.go.
type reusedNumbers struct {
	// last holds the last command of each session, by session ID. Only the goroutine that applies commands may use it.
	last map[uint64]numberedCommand

	mutex sync.Mutex
	// dropped holds the fingerprints of dropped commands. A fingerprint also covers the session and the sequence
	// number.
	dropped recent[struct{}]
	// numbers holds the session and sequence number of each dropped command, so that isDropped need not hash any other
	// command.
	numbers recent[struct{}]
}

// A numberedCommand identifies a command by its sequence number and two hashes. The digest is stored, so it must be the
// same on all servers, which means that another application could forge it. The fingerprint can't be forged, because it
// depends on a secret of this process. It is 0 for a command that was loaded from storage.
type numberedCommand struct{ sequence, digest, fingerprint uint64 }

var fingerprintSeed = maphash.MakeSeed()

// fingerprintOf never returns 0, which stands for an unknown fingerprint.
func fingerprintOf(command []byte) uint64 { return maphash.Bytes(fingerprintSeed, command) | 1 }

func hashesOf(command []byte) (sum, fingerprint uint64) {
	return checksum.Digest(command), fingerprintOf(command)
}

func (c numberedCommand) differsFrom(earlier numberedCommand) bool {
	return c.digest != earlier.digest || earlier.fingerprint != 0 && c.fingerprint != earlier.fingerprint
}

// observe records a command that the table has just processed, given the table's response. It ignores commands outside
// a session, and commands that the table has rejected. The function hashes returns the command's digest and
// fingerprint.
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
			r.numbers.put(checksum.Mix(id, sequence), struct{}{})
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

// forgetEnded deletes the last commands of the sessions that are no longer in the table.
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
	_, reused := r.numbers.get(checksum.Mix(id, sequence))
	return reused
}

// isDropped reports whether a session command got the response of a different command with the same sequence number.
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

// recentMax equals the number of sessions that the key-value store can have.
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
