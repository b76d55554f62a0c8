package admin

import (
	"context"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/ops/apistatus"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/problems"
)

// pollInterval is the time between polls. A server that needs longer to apply an entry is behind, as for /readyz.
const pollInterval = staleness

// A clusterObserver polls the cluster whether or not a console is open, so that it can tell what happened earlier.
type clusterObserver struct {
	config *Config
	began  chan struct{} // closed after the first poll
	commit uint64        // the cluster's commit index at the previous poll

	mutex   sync.Mutex
	verdict *clusterHealth // nil: there was no poll yet
	history metricsHistory
	// spare is known only while broken links lower it.
	spare        int
	isSpareKnown bool
}

// run polls the cluster until the context ends.
func (o *clusterObserver) run(ctx context.Context) {
	o.observe(ctx)
	close(o.began)
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pollInterval):
			o.observe(ctx)
		}
	}
}

func (o *clusterObserver) observe(ctx context.Context) {
	if o.config.reportsCertificates() {
		o.config.reportCertificates(o.config.presentedCertificates(ctx))
	}
	metrics, err := o.config.Server.Metrics(ctx)
	if err != nil {
		return // the server has ended: the console says so, and the history has a gap
	}
	now := time.Now()
	own := o.config.serviceStatus(ctx)
	if own == nil {
		own = apistatus.Of(&metrics.Status)
		own.Version = o.config.Version
		apistatus.AddProblems(own, o.config.problems().Present())
	}
	replies := clusterview.Poll(ctx, clusterview.Query{Own: own, AskMember: o.config.StatusAt})
	view := replies.StatusFrom(clusterview.Viewpoint{Own: own, Alone: o.config.StatusAt == nil, CommittedBefore: o.commit})
	o.commit = 0
	if view.Leader != 0 {
		o.commit = view.Newest.GetCommit()
	}
	o.mutex.Lock()
	defer o.mutex.Unlock()
	var previous []serverView
	if o.verdict != nil {
		previous = o.verdict.Servers
	}
	o.spare = view.SpareVoters()
	o.isSpareKnown = o.spare < view.Quorum().Spare()
	o.verdict = healthOf(view)
	setStateTimes(o.verdict.Servers, previous, now)
	if own.GetCluster() != 0 { // or every new cluster would begin with an incident
		o.history.add(&counterSample{now, o.commit, metrics.CommitTimes, metrics.FsyncTimes}, o.verdict)
	}
}

// latest waits for the first poll, and returns the newest verdict and the history. The verdict is nil if there is none.
func (o *clusterObserver) latest(ctx context.Context) (*clusterHealth, []historyPeriod) {
	select {
	case <-ctx.Done():
	case <-o.began:
	}
	o.mutex.Lock()
	defer o.mutex.Unlock()
	return o.verdict, append([]historyPeriod{}, o.history.periods...)
}

func (c *Config) problems() *problems.List { return hosting.ServerOf(c.Server).Problems() }

// spareVoters returns how many voters may fail by the last poll, which has seen the links of all servers.
func (o *clusterObserver) spareVoters() (count int, known bool) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	return o.spare, o.isSpareKnown
}

// serviceStatus returns the status of this server's service, or nil if there is none or it does not answer.
func (c *Config) serviceStatus(ctx context.Context) *api.StatusResponse {
	if c.StatusAt == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, clusterview.StatusTimeout)
	defer cancel()
	own, _ := c.StatusAt(ctx, "") // callers fall back on the server's own status
	return own
}
