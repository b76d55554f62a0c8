// Package recording has the files of a server's flight recorder, and the format of its summaries.
//
// Journals hold every input of the core, and reach back for minutes or hours. Summaries say what a server has seen in
// each ten seconds, and reach back for weeks. Package incidents draws the conclusions.
//
// Invariants:
//
//   - A summary holds numbers and fixed words. It has no key, value, address or text of a program.
//   - Recording never waits for the disk.
//   - A reader skips lines that are damaged, and fields that it does not know.
package recording

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"io"
	"iter"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
)

// A Summary is what one server has seen during a period. Its role, term and leader were the same throughout. Times
// are milliseconds on the clock of the server's core, which has its own zero in each run.
type Summary struct {
	Cluster uint64 `json:"cluster"`
	Server  uint32 `json:"server"`
	Run     uint32 `json:"run"`    // random, from a start of the process to its end
	Number  int    `json:"number"` // within the run, from 0
	From    int64  `json:"from"`
	To      int64  `json:"to"`
	// Zero is the Unix time at which the core's clock was 0, by the server's own time of day.
	Zero int64 `json:"zero"`

	Voters []uint32 `json:"voters"`
	Term   uint64   `json:"term"`
	Leader uint32   `json:"leader,omitempty"`
	Asked  bool     `json:"asked,omitempty"` // the previous leader has handed over
	// Ahead is the smallest amount by which this server's clock was ahead of the time in a heartbeat. It is nil if
	// there was no heartbeat.
	Ahead *int64 `json:"ahead,omitempty"`
	// ElectionTimeout is the server's setting. It is 0 in summaries up to 0.9.0.
	ElectionTimeout int64 `json:"election_timeout,omitempty"`

	Writes  uint64 `json:"writes,omitempty"`  // Writes counts the writes that this server acknowledged.
	Slowest int64  `json:"slowest,omitempty"` // Slowest is the duration of the slowest such write.
	Signs   []Sign `json:"signs,omitempty"`
	Ended   Ending `json:"ended,omitempty"`
	// Problems are the kinds that were on the server's list, without its notices.
	Problems []string `json:"problems,omitempty"`

	// StartedWith and EndedWith are the log's last index at the start and the end of a run. They are set only in the
	// run's first and last period.
	StartedWith uint64 `json:"started_with,omitempty"`
	EndedWith   uint64 `json:"ended_with,omitempty"`

	// Journals are the numbers of the first and the last journal that hold the period's steps.
	Journals [2]uint64 `json:"journals"`
}

// A Sign is something unusual. It may have begun in an earlier period.
type Sign struct {
	Kind  Kind   `json:"kind"`
	Peer  uint32 `json:"peer,omitempty"`
	From  int64  `json:"from"`
	To    int64  `json:"to"`
	Worst int64  `json:"worst,omitempty"` // Worst is a duration, unless the kind says otherwise.
	Count uint32 `json:"count,omitempty"` // Count is the number of refusals.
	// Reason is the reason of failed answers, as in package protocol. It is empty if they had none.
	Reason string `json:"reason,omitempty"`
}

// IsLike reports whether two signs tell of the same thing, so that they can be merged.
func (s Sign) IsLike(other Sign) bool {
	return s.Kind == other.Kind && s.Peer == other.Peer && s.Reason == other.Reason
}

// Noticeable is the shortest delay that a client is assumed to notice.
const Noticeable = 300 * time.Millisecond

// A Kind says what a [Sign] is about.
type Kind string

// What a leader sees of its clients.
const (
	SlowWrites   Kind = "slow-writes"
	SlowReads    Kind = "slow-reads"
	Stalled      Kind = "stalled"      // writes wait, and none has been acknowledged for seconds
	Refused      Kind = "refused"      // for lack of space or of time
	Transferring Kind = "transferring" // It refuses writes while it transfers leadership.
	NoMajority   Kind = "no-majority"
	Overload     Kind = protocol.Overload // Worst is the number of waiting writes.
)

// FailedAnswer counts the errors that a service has given to clients, whether or not another sign has their cause. It
// lasts from the start of the first such request to the end of the last.
const FailedAnswer Kind = "failed-answer"

// Why a service has refused a request or a connection.
const (
	FullQuota         Kind = "full-quota"
	ClientCertificate Kind = "client-certificate" // Either end has refused the other's, or the client has no TLS.
	NotAllowed        Kind = "not-allowed"
	TooManyClients    Kind = "too-many-clients" // connections, long lists, or waiters for locks
	Restoring         Kind = "restoring"
	NotForwarded      Kind = "not-forwarded" // The leader can't be reached at its address for clients.
)

// What a server sees of itself.
const (
	Starting    Kind = "starting" // it loads its data
	Paused      Kind = "paused"   // its main loop has woken up late
	SlowDisk    Kind = protocol.SlowDisk
	FullDisk    Kind = protocol.FullDisk // Worst is the room in the log, in bytes.
	SlowMachine Kind = protocol.SlowMachine
)

// What a server sees of a peer.
const (
	Silent         Kind = "silent" // The peer was not heard, although it or this server is the leader.
	SlowLink       Kind = protocol.SlowLink
	NarrowLink     Kind = protocol.NarrowLink
	NoAnswer       Kind = "no-answer" // The peer does not respond on the link to it.
	PortClosed     Kind = "port-closed"
	BadCertificate Kind = "bad-certificate"
	DiskFailed     Kind = "disk-failed" // The peer has reported that its disk failed, and stops.
	OneWay         Kind = "one-way"     // The peer is heard, but can't be dialled.
	Replaced       Kind = "replaced"    // This leader has admitted another server with the peer's ID.
)

// An Ending is why a run has ended. A crash leaves none.
type Ending string

// The endings.
const (
	Stopped   Ending = "stopped"
	DiskError Ending = "disk-error"
	NoSpace   Ending = "no-space"
	Failed    Ending = "failed" // with another error, which is in the server's log
)

// Add records a sign. It merges the sign into the latest similar sign, unless more than gap milliseconds lie between
// them.
func (s *Summary) Add(sign Sign, gap int64) {
	for i := range slices.Backward(s.Signs) {
		if last := &s.Signs[i]; last.IsLike(sign) && sign.From-last.To <= gap {
			last.From, last.To, last.Worst = min(last.From, sign.From), max(last.To, sign.To), max(last.Worst, sign.Worst)
			last.Count += sign.Count
			return
		}
	}
	s.Signs = append(s.Signs, sign)
}

// textBytesMax is far more than the text of any real summary file. It keeps a damaged or foreign file from using up all
// memory.
const textBytesMax = 16 << 20

func isCompressed(file []byte) bool { return bytes.HasPrefix(file, []byte{0x1f, 0x8b}) }

// Decode yields the summaries in a file: JSON Lines, which may be compressed with gzip.
func Decode(file []byte) iter.Seq[*Summary] {
	return func(yield func(*Summary) bool) {
		var text io.Reader = bytes.NewReader(file)
		if unpacked, err := gzip.NewReader(bytes.NewReader(file)); err == nil {
			text = io.LimitReader(unpacked, textBytesMax)
		}
		lines := bufio.NewScanner(text)
		for lines.Buffer(nil, textBytesMax); lines.Scan(); {
			var s Summary
			if json.Unmarshal(lines.Bytes(), &s) == nil && s.isSound() && !yield(&s) {
				return
			}
		}
	}
}

// isSound reports whether sums of a summary's times can't overflow.
func (s *Summary) isSound() bool {
	const limit = 1 << 45 // a thousand years
	fits := func(from, to int64) bool { return -limit < from && from <= to && to < limit }
	return s.Server != 0 && fits(s.From, s.To) && fits(s.Zero, s.Zero) && (s.Ahead == nil || fits(*s.Ahead, *s.Ahead)) &&
		fits(0, s.ElectionTimeout) &&
		!slices.ContainsFunc(s.Signs, func(sign Sign) bool { return !fits(sign.From, sign.To) })
}
