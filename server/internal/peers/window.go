package peers

import "time"

// A window limits the bulk data that is under way on a connection, so that heartbeats are not delayed.
//
// A heartbeat can overtake only the data that the link still holds, and not the data that waits in the buffers of
// operating systems, routers and proxies. So the link asks the peer for receipts, times them, and hands over only as
// much data as the network path carries in one round trip plus a small allowance. The allowance is then about the
// longest that a heartbeat waits in those buffers.
//
// For example, a path has a round trip of 10 ms, and the allowance is 50 ms. If a receipt takes 120 ms with 64 KiB
// under way, then the path carries 32 KiB in the 60 ms that are allowed, and the window shrinks to that size.
//
// The size stays between minWindowBytes and maxWindowBytes. The link's mutex guards the window. sharedpath.go has a
// picture of its counters, and explains how other connections share it.
type window struct {
	// allowance is how long data may wait in the queues of the path.
	allowance time.Duration
	// size is how many bytes may be under way.
	size int
	// roundTrip is the time that a receipt takes if it meets no queue, or 0 before the first receipt.
	roundTrip time.Duration

	// underWay counts the bytes that were sent, and that no receipt has confirmed yet.
	underWay int
	// unasked counts the bytes under way that were sent after the last request for a receipt.
	unasked int
	// beside counts the bytes under way up to and including the last byte that another connection has sent.
	beside int
	// requests are the unanswered requests for receipts, oldest first.
	requests []request
	askedAt  time.Time
	// asking is set while the last request has not been written to the connection.
	asking bool

	// crowded is set if the last receipt took longer than a round trip plus the allowance.
	crowded bool

	// longer is the shortest in a series of measurements above roundTrip, which began at longerSince. See measure.
	longer      time.Duration
	longerSince time.Time

	// periodStart begins a period of one round trip plus the allowance, and delivered counts the bytes that receipts
	// have confirmed in that period.
	periodStart time.Time
	delivered   int
	// usedAt is the last time at which delivered was at least an eighth of size.
	usedAt time.Time

	// fullSince and fullAt are the times of the first and the last receipt in a series that found the path full: they
	// met a queue while at least half of the window was in use.
	fullSince, fullAt time.Time
	// slowSince is when roundTrip reached longRoundTrip, or zero while it is shorter.
	slowSince     time.Time
	longRoundTrip time.Duration
}

// A request records a request for a receipt until the receipt arrives.
type request struct {
	at time.Time
	// bytes were sent since the previous request, and underWay were under way in all when this request was made.
	bytes, underWay int
	// isBeside is set if some of the bytes under way were another connection's.
	isBeside bool
}

const (
	// firstWindowBytes is the size of a new window. That much data takes an eighth of a second at 2 Mbit/s.
	firstWindowBytes = 32 << 10
	minWindowBytes   = 16 << 10
	maxWindowBytes   = 16 << 20
	// maxPieceBytes is less than the longest frame that any server accepts.
	maxPieceBytes = 1 << 20
	// PathMemory is how long a measurement of a path is trusted, and how long a path must be full or slow before [Path]
	// reports it as narrow or slow.
	PathMemory = 2 * time.Second
)

func newWindow(c *Config) window {
	return window{
		allowance: max(c.Heartbeat/2, 20*time.Millisecond), longRoundTrip: max(c.ElectionTimeout/2, 100*time.Millisecond),
		size: firstWindowBytes,
	}
}

// pieceBytes returns the most that is sent at once. Several pieces fit into the window, so that the path stays busy.
func (w *window) pieceBytes() int { return min(w.size/4, maxPieceBytes) }

func (w *window) isOpen() bool { return w.underWay < w.size }

func (w *window) add(bytes int) {
	w.underWay += bytes
	w.unasked += bytes
}

// isOpenBeside reports whether another connection may send a piece. Other connections may always have one piece under
// way, or they would wait for the end of a whole snapshot. They must not overtake a request for a receipt, because the
// receipt would then wait behind their data, and the path would seem longer than it is.
//
// On a crowded path they yield, until little is under way. Receipts wait behind the data of the opposite direction, so
// each end would otherwise mistake the other end's queue for distance, and respond with a longer queue of its own.
func (w *window) isOpenBeside() bool {
	fits := w.isOpen() && (!w.crowded || w.underWay < minWindowBytes)
	return (fits || w.beside == 0) && w.unasked < w.pieceBytes() && !w.asking
}

func (w *window) addBeside(bytes int) {
	w.add(bytes)
	w.beside = w.underWay
}

// ask notes that a receipt is requested for all bytes that were added so far.
func (w *window) ask(now time.Time) {
	w.requests = append(w.requests, request{now, w.unasked, w.underWay, w.beside > 0})
	w.unasked, w.askedAt, w.asking = 0, now, true
}

// receive handles the receipt for the oldest request, and resizes the window. The window shrinks, by half at most, if
// the receipt took longer than allowed. It returns to at most its first size if it has hardly been used, and otherwise
// it may grow.
func (w *window) receive(now time.Time) {
	r := w.requests[0]
	w.requests, w.underWay, w.beside = w.requests[1:], w.underWay-r.bytes, max(w.beside-r.bytes, 0)
	took := max(now.Sub(r.at), 1)
	w.measure(took, r, now)
	allowed := w.roundTrip + w.allowance
	w.crowded = took > allowed
	if now.Sub(w.periodStart) > allowed {
		w.periodStart, w.delivered = now, 0
	}
	w.delivered += r.bytes
	if w.delivered >= w.size/8 {
		w.usedAt = now
	}
	queued := took > w.roundTrip+w.allowance/2
	w.noteTrouble(now, queued && r.underWay >= w.size/2)

	// At the speed that this receipt shows, fitting bytes take the allowed time. The estimate is limited to twice the
	// bytes that were under way.
	fitting := int(min(2, float64(allowed)/float64(took)) * float64(r.underWay))
	switch {
	case took > allowed:
		w.size = max(min(w.size, fitting), w.size/2, minWindowBytes)
	case now.Sub(w.usedAt) > PathMemory: // The path may have become narrower meanwhile.
		w.size = min(w.size, firstWindowBytes)
	case w.wasFull(now):
		// One quick receipt does not prove that a recently full path has become wider. Receipts that have waited behind
		// the opposite direction's data arrive all at once, and roundTrip may include such a wait.
		w.size = max(w.size, min(fitting, w.size+r.bytes/2))
	case queued:
		w.size = max(w.size, fitting)
	default:
		w.size = max(w.size, int(w.growth()*float64(r.underWay)), w.delivered)
	}
	w.size = min(w.size, maxWindowBytes)
}

// measure updates roundTrip with the time that a receipt took. A shorter time always counts. A longer time counts only
// if little was under way, since it might otherwise include the link's own queue. Other connections also carry data in
// the opposite direction. So while they send, the longer times must last for PathMemory, by when the other end has
// yielded, too.
func (w *window) measure(took time.Duration, r request, now time.Time) {
	switch {
	case w.roundTrip == 0 || took < w.roundTrip:
		if w.wasFull(now) { // The size was fitted to a round trip that included a queue.
			share := float64(took+w.allowance) / float64(w.roundTrip+w.allowance)
			w.size = max(int(share*float64(w.size)), minWindowBytes)
		}
		w.roundTrip = took
	case r.underWay > minWindowBytes+minWindowBytes/2:
	case !r.isBeside:
		w.roundTrip = took
	case w.longerSince.IsZero():
		w.longer, w.longerSince = took, now
		return
	default:
		w.longer = min(w.longer, took)
		if now.Sub(w.longerSince) < PathMemory {
			return
		}
		w.roundTrip = w.longer
	}
	w.longerSince = time.Time{}
}

// growth returns the factor by which the window grows while it meets no queue. The factor is less than 2 on a long
// path. If that path were in fact full, doubling would queue a whole round trip's worth of data before the next
// heartbeat, and cause an election.
func (w *window) growth() float64 { return 1 + min(1, float64(3*w.allowance)/float64(w.roundTrip)) }

func (w *window) wasFull(now time.Time) bool { return now.Sub(w.fullAt) <= PathMemory }

// noteTrouble tracks for how long the path has been full, and for how long its round trip has been long.
func (w *window) noteTrouble(now time.Time, full bool) {
	if full && !w.wasFull(now) {
		w.fullSince = now
	}
	if full {
		w.fullAt = now
	}
	if w.roundTrip < w.longRoundTrip {
		w.slowSince = time.Time{}
	} else if w.slowSince.IsZero() {
		w.slowSince = now
	}
}

// A Path is what a link has measured about the network path to its peer. It is zero if the link is not connected, or if
// the peer's protocol has no receipts.
type Path struct {
	// RoundTrip is the round-trip time without queueing, or 0 before the first receipt.
	RoundTrip time.Duration
	// Full is set if the path has carried all that it can at some time within [PathMemory].
	Full bool
	// Waiting is set if entries or snapshot chunks wait in the link's queue.
	Waiting bool
	// PieceBytes is the most that the link sends at once. Unless the round trip is long, the path carries that much in
	// a fraction of a heartbeat interval.
	PieceBytes int
	// Narrow is set if the path has been full for at least [PathMemory]. Slow is set if, for as long, its round trip
	// has been at least half an election timeout and at least 100 ms.
	Narrow, Slow bool
}

func (w *window) path(now time.Time) Path {
	full := w.wasFull(now)
	return Path{
		RoundTrip: w.roundTrip, Full: full, PieceBytes: w.pieceBytes(),
		Narrow: full && w.fullAt.Sub(w.fullSince) >= PathMemory,
		Slow:   !w.slowSince.IsZero() && w.askedAt.Sub(w.slowSince) >= PathMemory && now.Sub(w.askedAt) <= 5*PathMemory,
	}
}
