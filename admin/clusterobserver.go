package admin

import (
	"context"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/ops/apistatus"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/problems"
)

const (
	// pollInterval is the time between polls. A server that needs longer to apply an entry is behind, as for /readyz.
	pollInterval = staleness
	// pollTimeMax is how long a poll may take. A longer poll shows that this server has stood still, so its answers are
	// old, and its timeouts say nothing about the other servers.
	pollTimeMax = clusterview.StatusTimeout + time.Second
	// verdictLifetime is how long a verdict counts as the present state. The next poll replaces it earlier.
	verdictLifetime = pollInterval + pollTimeMax
)

// A clusterObserver polls the cluster whether or not a console is open, so that it can tell what happened earlier.
type clusterObserver struct {
	config *Config
	commit uint64 // the cluster's commit index at the previous poll

	mutex    sync.Mutex
	verdict  *clusterHealth // nil: there was no poll yet
	polledAt time.Time      // when the verdict's poll ended
	history  metricsHistory
	// spare is known only while broken links lower it.
	spare        int
	isSpareKnown bool
}

// run polls the cluster until the context ends.
func (o *clusterObserver) run(ctx context.Context) {
	o.observe(ctx)
	for environment.Sleep(ctx, pollInterval) {
		o.observe(ctx)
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
	begun := time.Now()
	replies := clusterview.Poll(ctx, clusterview.Query{Own: own, AskMember: o.config.StatusAt})
	ended := time.Now()
	if ended.Sub(begun) > pollTimeMax {
		return
	}
	view := replies.StatusFrom(clusterview.Viewpoint{Own: own, Alone: o.config.StatusAt == nil, CommittedBefore: o.commit})
	o.commit = 0
	if view.Leader != 0 {
		o.commit = view.Newest.GetCommit()
	}
	o.mutex.Lock()
	defer o.mutex.Unlock()
	var previous []serverView
	if ended.Sub(o.polledAt) <= verdictLifetime { // Otherwise a state may have begun at any time in between.
		previous = o.verdict.Servers
	}
	o.spare = view.SpareVoters()
	o.isSpareKnown = o.spare < view.Quorum().Spare()
	o.verdict, o.polledAt = healthOf(view), ended
	setStateTimes(o.verdict.Servers, previous, now)
	if own.GetCluster() != 0 { // or every new cluster would begin with an incident
		o.history.add(&counterSample{now, o.commit, metrics.CommitTimes, metrics.FsyncTimes}, o.verdict)
	}
}

// latest returns the present verdict and the history. After a start or a pause of this server, it waits for the next
// poll. The verdict is nil if the context ends first.
func (o *clusterObserver) latest(ctx context.Context) (*clusterHealth, []historyPeriod) {
	for {
		o.mutex.Lock()
		verdict, age, periods := o.verdict, time.Since(o.polledAt), append([]historyPeriod{}, o.history.periods...)
		o.mutex.Unlock()
		if age <= verdictLifetime {
			return verdict, periods
		}
		if !environment.Sleep(ctx, pollInterval/20) {
			return nil, nil
		}
	}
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
