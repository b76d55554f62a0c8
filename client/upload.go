package client

import "time"

const (
	// bulkBytes is less than a packet, and more than the client's own requests for the status.
	bulkBytes = 1 << 10
	// slowestByteTime allows for a link of 128 kbit/s, and for the framing and the other traffic on it.
	slowestByteTime = time.Second / 12_000
)

// An upload follows the requests of a stall on their way over a link, because a long request on a narrow link gets no
// response for a long time. The socket alone can't tell when the requests have arrived, since a tunnel may buffer them all.
// But the receiver of a long request keeps acknowledging it, and a health check that is written behind the requests passes
// only after they have arrived.
type upload struct {
	link      *link
	latest    time.Time // by when even the slowest link has carried the requests
	written   int64     // the socket's count at the last look
	unwritten int64     // at most; later requests must not prolong the upload
	writtenAt time.Time // when a part of the requests was last written
	seenAt    time.Time // when the requests were last seen to be under way; zero: never
}

func uploadOf(s stall) upload {
	return upload{
		link: s.over.via, latest: s.since.Add(time.Duration(s.sentBytes) * slowestByteTime),
		written: s.over.via.socket.Load().written.Load(), unwritten: int64(s.sentBytes), writtenAt: time.Now(),
	}
}

// isUnderWay reports whether the requests may still be making progress.
func (u *upload) isUnderWay() bool {
	now, written := time.Now(), u.link.socket.Load().written.Load()
	if added := written - u.written; added >= bulkBytes && u.unwritten > 0 {
		u.unwritten -= added
		u.writtenAt = now
	}
	u.written = written
	if now.After(u.latest) || !u.link.isHeardSince(now.Add(-uselessTime)) || u.link.hasServedSince(u.writtenAt) {
		return false
	}
	u.seenAt = now
	return true
}
