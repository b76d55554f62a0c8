package admin

import (
	"context"
	"crypto/x509"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

// A scrape is the data from which one request's metrics are read.
type scrape struct {
	*server.Metrics
	config   *Config
	observer *clusterObserver
	problems []problems.Problem
	service  *api.StatusResponse // nil: there is none

	refusedCertificates uint64
	certificates        map[string]*x509.Certificate // by their use
}

// emitFunc reports a value of a metric, and the value of its label if it has one.
type emitFunc func(value float64, label ...string)

// A metric describes one exported metric, and its row in docs/reference/metrics.md.
type metric struct {
	name, unit, label, help string
	counter                 bool // otherwise it is a gauge or a histogram
	read                    func(*scrape, emitFunc)
	durations               func(*scrape, func(d *server.Durations, label ...string))
}

func oneIf(is bool) float64 {
	if is {
		return 1
	}
	return 0
}

var roles = []raft.Role{raft.Follower, raft.PreCandidate, raft.Candidate, raft.Leader, raft.Stopped}

// metrics are Driftless's own, without those of Go and the process.
var metrics = []metric{
	{name: "driftless_role", label: "role", help: "1 for the server's current role, and 0 for the other roles.", read: func(r *scrape, e emitFunc) {
		for _, role := range roles {
			e(oneIf(r.Role == role), role.String())
		}
	}},
	{name: "driftless_has_leader", help: "Whether the server knows the leader.", read: func(r *scrape, e emitFunc) { e(oneIf(r.Leader.ID != 0)) }},
	{name: "driftless_term", help: "The server's current Raft term.", read: func(r *scrape, e emitFunc) { e(float64(r.Term)) }},
	{name: "driftless_members", label: "kind", help: "Number of members, by kind: voter or learner.", read: func(r *scrape, e emitFunc) {
		voters, learners := 0, 0
		for i := range r.Members {
			if r.Members[i].Learner {
				learners++
			} else {
				voters++
			}
		}
		e(float64(voters), "voter")
		e(float64(learners), "learner")
	}},
	{name: "driftless_spare_voters", help: "Leader only: how many more voters can fail without losing quorum, " +
		"allowing for broken links. A voter that acknowledges no writes counts as failed.", read: func(r *scrape, e emitFunc) {
		if spare, known := r.observer.spareVoters(); r.Role == raft.Leader && known {
			e(float64(min(spare, r.SpareVoters)))
		} else if r.Role == raft.Leader {
			e(float64(r.SpareVoters))
		}
	}},
	{name: "driftless_impaired", label: "kind", help: "Whether the server has an impairment of this kind, such as " +
		"a slow or hung disk.", read: func(r *scrape, e emitFunc) {
		for _, kind := range protocol.Impairments {
			e(oneIf(slices.ContainsFunc(r.Impairments, func(one server.Impairment) bool { return one.Kind == kind })), kind)
		}
	}},
	{
		name: "driftless_problems", label: "kind,level", read: countProblems,
		help: "The server's current problems. The level is warning, or notice for a condition that a " +
			"healthy server can have.",
	},
	{name: "driftless_elections_total", label: "cause", counter: true, help: "Elections that this server has " +
		"started, excluding pre-votes, by cause: timeout or transfer.", read: func(r *scrape, e emitFunc) {
		e(float64(r.CampaignsByTimeout), "timeout")
		e(float64(r.CampaignsByTransfer), "transfer")
	}},
	{name: "driftless_elections_won_total", counter: true, help: "Elections that this server has won.", read: func(r *scrape, e emitFunc) { e(float64(r.Won)) }},
	{name: "driftless_leaderless_seconds_total", unit: "s", counter: true, help: "Time spent without a known leader. " +
		"A learner keeps counting its last leader as known.", read: func(r *scrape, e emitFunc) { e(r.Leaderless.Seconds()) }},

	{name: "driftless_log_last_index", help: "Index of the last log entry.", read: func(r *scrape, e emitFunc) { e(float64(r.Last)) }},
	{name: "driftless_log_durable_index", help: "Index of the last log entry that is synced to disk.", read: func(r *scrape, e emitFunc) { e(float64(r.Durable)) }},
	{name: "driftless_commit_index", help: "The last index known to be committed.", read: func(r *scrape, e emitFunc) { e(float64(r.Commit)) }},
	{name: "driftless_applied_index", help: "The last applied index.", read: func(r *scrape, e emitFunc) { e(float64(r.Applied)) }},
	{name: "driftless_snapshot_index", help: "The last index that the current snapshot covers.", read: func(r *scrape, e emitFunc) { e(float64(r.Snapshot)) }},

	{name: "driftless_commands_total", label: "outcome", counter: true, help: "Commands that passed validation, by " +
		"outcome: committed, refused, abandoned, superseded or unknown. Reads rejected by a full queue count as refused.", read: func(r *scrape, e emitFunc) {
		e(float64(r.Committed), "committed")
		e(float64(r.Refused+r.RefusedRequests), "refused")
		e(float64(r.Abandoned), "abandoned")
		e(float64(r.Superseded), "superseded")
		e(float64(r.Unknown), "unknown")
	}},
	{name: "driftless_waiting_commands", help: "Commands waiting for their outcome.", read: func(r *scrape, e emitFunc) { e(float64(r.WaitingCommands)) }},
	{name: "driftless_waiting_reads", help: "Reads waiting to be served.", read: func(r *scrape, e emitFunc) { e(float64(r.WaitingReads)) }},
	{name: "driftless_dropped_messages_total", counter: true, help: "Incoming peer messages dropped " +
		"because the queue was full.", read: func(r *scrape, e emitFunc) { e(float64(r.DroppedMessages)) }},

	{name: "driftless_commit_duration_seconds", unit: "s", help: "Time from proposal to commit.", durations: func(r *scrape, e func(*server.Durations, ...string)) { e(&r.CommitTimes) }},
	{name: "driftless_fsync_duration_seconds", unit: "s", help: "Time to sync data to disk.", durations: func(r *scrape, e func(*server.Durations, ...string)) { e(&r.FsyncTimes) }},
	{name: "driftless_apply_duration_seconds", unit: "s", help: "Time to apply a batch of entries.", durations: func(r *scrape, e func(*server.Durations, ...string)) { e(&r.ApplyTimes) }},
	{name: "driftless_read_duration_seconds", unit: "s", label: "mode", help: "Time to serve a read, by mode: " +
		"linearizable, lease or stale. Includes watches, status requests and readiness checks.", durations: func(r *scrape, e func(*server.Durations, ...string)) {
		for mode, name := range []string{raft.Linearizable: "linearizable", raft.Lease: "lease", raft.Stale: "stale"} {
			e(&r.ReadTimes[mode], name)
		}
	}},

	{name: "driftless_peer_lag_entries", label: "peer", help: "Leader only: replication lag, as the number of " +
		"entries that a peer has not acknowledged.", read: peers(func(p *server.PeerMetrics) float64 { return float64(p.Lag) })},
	{name: "driftless_peer_silence_seconds", unit: "s", label: "peer", help: "Leader only: time since a peer's last " +
		"message, or since the election if it has sent none.", read: peers(func(p *server.PeerMetrics) float64 { return p.Silence.Seconds() })},
	{name: "driftless_peer_queue_bytes", unit: "B", label: "peer", help: "Leader only: bytes queued for a peer.", read: peers(func(p *server.PeerMetrics) float64 { return float64(p.Waiting) })},
	{name: "driftless_peer_lost_messages_total", label: "peer", counter: true, help: "Leader only: outgoing messages " +
		"dropped because the queue was full or the peer was not connected.", read: peers(func(p *server.PeerMetrics) float64 { return float64(p.Lost) })},
	{name: "driftless_peer_data_differs", label: "peer", help: "Whether a peer's data differs from this server's. " +
		"Absent until the first comparison.", read: func(r *scrape, e emitFunc) {
		for i := range r.Members {
			if m := &r.Members[i]; m.Member != r.Identity.Self && (m.Equal != 0 || m.Differs != 0) {
				e(oneIf(m.Differs != 0), fmt.Sprint(m.ID))
			}
		}
	}},

	{name: "driftless_snapshots_total", label: "event", counter: true, help: "Snapshots, by event: " +
		"taken, sent or installed.", read: func(r *scrape, e emitFunc) {
		e(float64(r.SnapshotsTaken), "taken")
		e(float64(r.SnapshotsSent), "sent")
		e(float64(r.SnapshotsInstalled), "installed")
	}},
	{name: "driftless_log_bytes", unit: "B", help: "Size of the entry data in the log.", read: func(r *scrape, e emitFunc) { e(float64(r.LogBytes)) }},
	{name: "driftless_log_limit_bytes", unit: "B", help: "Maximum size of the entry data in the log. A snapshot " +
		"normally starts before the log reaches this limit.", read: func(r *scrape, e emitFunc) { e(float64(r.LogBytesLimit)) }},
	{name: "driftless_log_segments", help: "Number of log segment files.", read: func(r *scrape, e emitFunc) { e(float64(r.Segments)) }},
	{name: "driftless_log_segment_bytes", unit: "B", help: "Total size of the log segment files.", read: func(r *scrape, e emitFunc) { e(float64(r.SegmentBytes)) }},
	{name: "driftless_stored_bytes", unit: "B", help: "Size of the stored data that counts towards the quota.", read: func(r *scrape, e emitFunc) {
		if r.service != nil && !r.service.GetProgram() {
			e(float64(r.service.GetStoredBytes()))
		}
	}},
	{name: "driftless_expiring_keys", help: "Number of keys with a TTL, such as locks.", read: func(r *scrape, e emitFunc) {
		if r.service != nil && !r.service.GetProgram() {
			e(float64(r.service.GetExpiring()))
		}
	}},
	{name: "driftless_quota_bytes", unit: "B", help: "The quota that applies while this server is the leader. Absent " +
		"if there is no quota.", read: func(r *scrape, e emitFunc) {
		if quota := r.service.GetQuotaBytes(); quota > 0 {
			e(float64(quota))
		}
	}},
	{
		name: "driftless_access_refusals_total", counter: true, help: "Requests rejected because the " +
			"caller lacked permission.",
		read: func(r *scrape, e emitFunc) {
			if r.service != nil {
				e(float64(r.service.GetAccessRefusals()))
			}
		},
	},
	{
		name: "driftless_refused_certificates_total", counter: true, help: "TLS handshakes on the client port in " +
			"which the client presented a certificate, and the server refused it.",
		read: func(r *scrape, e emitFunc) {
			e(float64(r.refusedCertificates))
		},
	},
	{name: "driftless_disk_free_bytes", unit: "B", help: "Free space on the disk that holds the log.", read: func(r *scrape, e emitFunc) {
		if free, _, known := environment.DiskSpace(r.config.Directory); known {
			e(float64(free))
		}
	}},
	{name: "driftless_disk_size_bytes", unit: "B", help: "Size of the disk that holds the log.", read: func(r *scrape, e emitFunc) {
		if _, all, known := environment.DiskSpace(r.config.Directory); known {
			e(float64(all))
		}
	}},

	{name: "driftless_clock_drift_ratio", help: "How much faster a follower's clock runs than its leader's: 0.0001 " +
		"is 100 ppm. Available after two minutes in the same term.", read: func(r *scrape, e emitFunc) {
		if r.ClockDriftKnown {
			e(r.ClockDrift)
		}
	}},
	{name: "driftless_clock_drift_limit_ratio", help: "The clock-error setting as a ratio. Read leases are safe only " +
		"while drift stays below it.", read: func(r *scrape, e emitFunc) { e(float64(r.config.MaxClockErrorPPM) / 1e6) }},
	{name: "driftless_flight_recorder_active", help: "Whether the flight recorder is recording.", read: func(r *scrape, e emitFunc) { e(oneIf(r.Recording)) }},
	{name: "driftless_certificate_expiry_timestamp_seconds", unit: "s", label: "use", help: "When the server's own certificate expires, as Unix time.", read: func(r *scrape, e emitFunc) {
		for use, leaf := range r.certificates {
			e(float64(leaf.NotAfter.Unix()), use)
		}
	}},
}

func countProblems(r *scrape, e emitFunc) {
	counts := map[*problems.Kind]float64{}
	for _, p := range r.problems {
		counts[p.Kind]++
	}
	for _, kind := range problems.Kinds {
		level := "warning"
		if kind.IsNotice {
			level = "notice"
		}
		e(counts[kind], kind.Name, level)
	}
}

func peers(value func(*server.PeerMetrics) float64) func(*scrape, emitFunc) {
	return func(r *scrape, e emitFunc) {
		for i := range r.Peers {
			e(value(&r.Peers[i]), fmt.Sprint(r.Peers[i].ID))
		}
	}
}

// These metrics are reported even after the server has ended.
var (
	running = prometheus.NewDesc("driftless_running", runningHelp, nil, nil)
	build   = prometheus.NewDesc("driftless_build_info", buildHelp, []string{"version", "core", "go"}, nil)
)

const (
	runningHelp = "Whether the server is running and responsive. If not, most metrics are absent."
	buildHelp   = "Always 1. The core label is the Raft core's fingerprint."
)

// scrapeTimeout is how long a server may take to return its metrics.
const scrapeTimeout = 5 * time.Second

// A collector reads the server's metrics at each request.
type collector struct {
	config   *Config
	observer *clusterObserver
}

func (m *metric) description() *prometheus.Desc {
	if m.label == "" {
		return prometheus.NewDesc(m.name, m.help, nil, nil)
	}
	return prometheus.NewDesc(m.name, m.help, strings.Split(m.label, ","), nil)
}

// Describe implements [prometheus.Collector].
func (c *collector) Describe(to chan<- *prometheus.Desc) {
	to <- running
	to <- build
	for i := range metrics {
		to <- metrics[i].description()
	}
}

// Collect implements [prometheus.Collector].
func (c *collector) Collect(to chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), scrapeTimeout)
	defer cancel()
	current, err := c.config.Server.Metrics(ctx)
	to <- prometheus.MustNewConstMetric(running, prometheus.GaugeValue, oneIf(err == nil))
	to <- prometheus.MustNewConstMetric(build, prometheus.GaugeValue, 1, c.config.Version, fmt.Sprint(raft.Fingerprint), runtime.Version())
	if err != nil {
		return
	}
	presented := c.config.presentedCertificates(ctx)
	if c.config.reportsCertificates() {
		c.config.reportCertificates(presented)
	}
	refused := hosting.ServerOf(c.config.Server).RefusedCertificates().Load()
	r := &scrape{current, c.config, c.observer, c.config.problems().Present(), c.config.serviceStatus(ctx), refused, presented}
	for i := range metrics {
		m := &metrics[i]
		d := m.description()
		if m.durations != nil {
			m.durations(r, func(durations *server.Durations, label ...string) {
				h := histogram{Metric: prometheus.MustNewConstMetric(d, prometheus.GaugeValue, 0, label...), Durations: durations}
				if durations == &r.CommitTimes {
					h.exemplar = r.Followed
				}
				to <- h
			})
			continue
		}
		kind := prometheus.GaugeValue
		if m.counter {
			kind = prometheus.CounterValue
		}
		m.read(r, func(value float64, label ...string) { to <- prometheus.MustNewConstMetric(d, kind, value, label...) })
	}
}
