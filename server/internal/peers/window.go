package peers

import "time"

// A window limits the bulk data that is under way on a connection. A heartbeat can overtake only what the link still
// holds, and not what waits in the buffers of systems, routers and proxies. So the link asks for receipts, and hands
// over only as much as the path carries in one round trip and a small allowance.
//
// For example, a path has a round trip of 10 ms, and 50 ms are allowed. If a receipt takes 120 ms with 64 KiB under
// way, then half of that is enough.
type window struct {
	allowance time.Duration
	size      int
	roundTrip time.Duration // without a queue; 0: not known yet

	underWay int       // bytes without a receipt
	unasked  int       // those of them that follow the last request
	beside   int       // those of them up to the last that another connection has sent
	requests []request // for receipts, oldest first
	askedAt  time.Time
	asking   bool // the last request is not written yet

	crowded bool // the last receipt took much longer than a round trip

	longer      time.Duration // the least of a series of longer round trips
	longerSince time.Time

	periodStart time.Time
	delivered   int       // since then
	usedAt      time.Time // when a good part of the size was last needed

	fullSince, fullAt time.Time // the first and the last of a series of receipts that found a queue
	slowSince         time.Time // the first of a series of round trips above longRoundTrip
	longRoundTrip     time.Duration
}

type request struct {
	at              time.Time
	bytes, underWay int  // since the previous one, and in all
	isBeside        bool // some are of another connection
}

const (
	// firstWindowBytes take an eighth of a second at 2 Mbit/s.
	firstWindowBytes = 32 << 10
	minWindowBytes   = 16 << 10
	maxWindowBytes   = 16 << 20
	// maxPieceBytes is less than any server's longest frame.
	maxPieceBytes = 1 << 20
	// PathMemory is for how long a measurement is trusted.
	PathMemory = 2 * time.Second
)

func newWindow(c *Config) window {
	return window{
		allowance: max(c.Heartbeat/2, 20*time.Millisecond), longRoundTrip: max(c.ElectionTimeout/2, 100*time.Millisecond),
		size: firstWindowBytes,
	}
}

// pieceBytes is the most that is sent at once. Several pieces are under way, so that the path stays busy.
func (w *window) pieceBytes() int { return min(w.size/4, maxPieceBytes) }

func (w *window) isOpen() bool { return w.underWay < w.size }

func (w *window) add(bytes int) {
	w.underWay += bytes
	w.unasked += bytes
}

// isOpenBeside reports whether another connection may send. It may always have one piece under way, or it would wait
// for the end of a snapshot. It must not overtake a request for a receipt, or the path would seem longer than it is.
//
// On a crowded path it yields. Receipts wait behind the data of the opposite direction, so each end would take the
// other's queue for distance, and answer it with a longer queue.
func (w *window) isOpenBeside() bool {
	fits := w.isOpen() && (!w.crowded || w.underWay < minWindowBytes)
	return (fits || w.beside == 0) && w.unasked < w.pieceBytes() && !w.asking
}

func (w *window) addBeside(bytes int) {
	w.add(bytes)
	w.beside = w.underWay
}

// ask notes that a receipt is requested for all that was added.
func (w *window) ask(now time.Time) {
	w.requests = append(w.requests, request{now, w.unasked, w.underWay, w.beside > 0})
	w.unasked, w.askedAt, w.asking = 0, now, true
}

// receive takes in the receipt for the oldest request.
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

	fitting := int(min(2, float64(allowed)/float64(took)) * float64(r.underWay))
	switch {
	case took > allowed:
		w.size = max(min(w.size, fitting), w.size/2, minWindowBytes)
	case now.Sub(w.usedAt) > PathMemory: // the path may have become narrower
		w.size = min(w.size, firstWindowBytes)
	case w.wasFull(now):
		// A path that was full lately is no wider for one quick receipt: receipts that have waited behind the opposite
		// direction's data arrive all at once, and the round trip may include such a wait.
		w.size = max(w.size, min(fitting, w.size+r.bytes/2))
	case queued:
		w.size = max(w.size, fitting)
	default:
		w.size = max(w.size, int(w.growth()*float64(r.underWay)), w.delivered)
	}
	w.size = min(w.size, maxWindowBytes)
}

// measure updates the round trip. A longer one counts only if little was under way. Other connections also carry data
// in the opposite direction, so while they send it must last long enough for the other end to have yielded, too.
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

// growth is the factor by which the window grows while it meets no queue. If the path is in fact full, doubling queues a
// whole round trip's worth of data before the next heartbeat. That would cause an election on a long path.
func (w *window) growth() float64 { return 1 + min(1, float64(3*w.allowance)/float64(w.roundTrip)) }

func (w *window) wasFull(now time.Time) bool { return now.Sub(w.fullAt) <= PathMemory }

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

// A Path is what a link knows about the way to its peer. It is zero if the peer sends no receipts.
type Path struct {
	RoundTrip  time.Duration
	Full       bool // it has lately carried all that it can
	Waiting    bool // bulk data waits in the link
	PieceBytes int  // it carries so much in a fraction of a heartbeat
	// Narrow and Slow: it has been full, or its round trips have been long, for seconds.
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
