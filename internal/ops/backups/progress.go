package backups

import (
	"slices"
	"time"
)

// progress holds the first revision that this server had in each of the last two intervals. A backup with a later time
// but a lower revision is stale: a clock ran ahead, or a copy of the cluster uses the same destination. If such a
// backup counted, the leader would take no backup of its own, and still report success.
type progress [2]observation

type observation struct {
	at       time.Time
	revision uint64
}

// observe records a revision if it is the first of its interval. It ignores revision 0, because a server that has just
// started has applied nothing yet.
func (p *progress) observe(now time.Time, revision uint64, every time.Duration) {
	if revision > 0 && !now.Truncate(every).Equal(p[1].at.Truncate(every)) {
		p[0], p[1] = p[1], observation{now, revision}
	}
}

// contradicts reports whether a verified backup lacks changes that this server had before the backup's time.
func (p *progress) contradicts(f file, every time.Duration) bool {
	skew := min(maxClockSkew, every/4) // an observation is less than two intervals old
	return f.verified() && slices.ContainsFunc(p[:], func(o observation) bool { return f.revision < o.revision && f.taken.Sub(o.at) > skew })
}
