package admin

import (
	"cmp"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/server"
)

// The history holds an hour. The page repeats both numbers: internal/viewer/console/view.js.
const (
	periodLength = 10 * time.Second
	periodsMax   = 360
)

// A historyPeriod is a part of the history.
type historyPeriod struct {
	At      time.Time         `json:"at"`                // its start
	Level   clusterview.Level `json:"level"`             // the worst that was seen
	Summary string            `json:"summary,omitempty"` // of that level, unless it is healthy
	// These are missing if nothing was measured.
	Rate     *float64 `json:"rate,omitempty"`      // entries that the cluster has committed, per second
	CommitMs *float64 `json:"commit_ms,omitempty"` // 99th percentile, at this server
	FsyncMs  *float64 `json:"fsync_ms,omitempty"`  // 99th percentile, at this server

	silent int // servers, at the time of the summary
}

// A counterSample holds the counters at one poll.
type counterSample struct {
	at              time.Time
	commit          uint64 // the cluster's commit index; 0: there is no leader to tell it
	commits, fsyncs server.Durations
}

// A metricsHistory is the latest periods, the newest last.
type metricsHistory struct {
	periods  []historyPeriod
	readings []*counterSample // those of about one period's length
}

// add records a poll.
func (h *metricsHistory) add(r *counterSample, v *clusterHealth) {
	for len(h.readings) > 1 && r.at.Sub(h.readings[1].at) >= periodLength {
		h.readings = h.readings[1:]
	}
	h.readings = append(h.readings, r)
	if start := r.at.Truncate(periodLength); len(h.periods) == 0 || !h.periods[len(h.periods)-1].At.Equal(start) {
		h.periods = append(h.periods[max(0, len(h.periods)+1-periodsMax):], historyPeriod{At: start, Level: clusterview.Healthy})
	}
	p, first := &h.periods[len(h.periods)-1], h.readings[0]
	// The election that ends an outage is as failing as the lost majority before it, and must not take its place.
	silent := len(slices.DeleteFunc(slices.Clone(v.Servers), func(s serverView) bool { return s.State != clusterview.Silent }))
	if v.Level != clusterview.Healthy && cmp.Or(v.Level.Severity()-p.Level.Severity(), silent-p.silent) >= 0 {
		p.Level, p.Summary, p.silent = v.Level, v.Summary, silent
	}
	p.Rate, p.CommitMs, p.FsyncMs = h.rate(), p99Ms(&r.commits, &first.commits), p99Ms(&r.fsyncs, &first.fsyncs)
}

// rate returns how fast the commit index has grown over the readings, or nil if that is not known.
func (h *metricsHistory) rate() *float64 {
	last := h.readings[len(h.readings)-1]
	i := slices.IndexFunc(h.readings, func(r *counterSample) bool { return r.commit != 0 && r.commit <= last.commit && r.at.Before(last.at) })
	if i < 0 {
		return nil
	}
	return new(float64(last.commit-h.readings[i].commit) / last.at.Sub(h.readings[i].at).Seconds())
}

// p99Ms returns the 99th percentile of the durations between two readings, or nil if there were none.
func p99Ms(now, before *server.Durations) *float64 {
	var all, seen uint64
	for i := range now.Counts {
		all += now.Counts[i] - before.Counts[i]
	}
	for i := range now.Counts {
		seen += now.Counts[i] - before.Counts[i]
		if seen > 0 && seen*100 >= all*99 {
			return new(now.Bound(i) * 1000)
		}
	}
	return nil
}
