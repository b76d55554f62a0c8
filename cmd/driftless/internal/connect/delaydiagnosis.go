package connect

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/progress/meter"
	"github.com/driftless-raft/driftless/internal/wording"
)

// A delayDiagnosis finds out why a cluster is slow while a command is still waiting for it, so that the command can
// report the cause as soon as it times out.
type delayDiagnosis struct {
	status atomic.Pointer[clusterview.Status] // status is the last status that was fetched successfully.

	mutex sync.Mutex
	cause string
}

// latest returns the cause that was found last, or "" if the cluster seems well.
func (d *delayDiagnosis) latest() string {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	return d.cause
}

// run examines the cluster until the context ends. The first result is ready before the first notice and the timeout.
func (d *delayDiagnosis) run(ctx context.Context, t *Flags, known *Context) {
	step := cli.FirstNoticeAfter * 2 / 5
	if t.Timeout > 0 {
		step = min(step, t.Timeout*2/5)
	}
	if !environment.Sleep(ctx, step) {
		return
	}
	c, err := t.client(known) // A separate client does not disturb the command's choice of servers.
	if err != nil {
		return
	}
	defer c.Close() //nolint:errcheck // no request is in flight
	for {
		asking, end := context.WithTimeout(ctx, step)
		now, err := operator.StatusOf(asking, c, known.Servers)
		cause := causeOfDelay(now, err, t.NewVoter)
		end()
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			d.status.Store(now)
		}
		d.mutex.Lock()
		d.cause = cause
		d.mutex.Unlock()
		step = clusterview.StatusTimeout
		if !environment.Sleep(ctx, step) {
			return
		}
	}
}

const (
	causeNoAnswer = "no server answers"
	noResponse    = "no response from "
)

// causeOfDelay returns the condition in a cluster's status that keeps requests waiting, or "". Unless newVoter is 0, it
// is the ID of a server that must catch up before the command can end.
func causeOfDelay(now *clusterview.Status, err error, newVoter uint32) string {
	if err != nil {
		return causeNoAnswer
	}
	switch quorum := now.Quorum(); {
	case now.Cluster == wording.ClusterName(0):
		return "the servers belong to no cluster"
	case now.Leader == 0 && len(now.Removed) > 0:
		return "the server at " + strings.Join(now.Removed, ", ") + " was removed from the cluster"
	case quorum.Spare() < 0:
		return "the cluster has no quorum: " + describeMissing(now, quorum.Missing)
	case now.Leader == 0:
		return "the cluster has no leader; see 'driftless cluster status'"
	}
	for i := range now.Servers {
		if s := &now.Servers[i]; s.ID == newVoter && s.Part == "learner" && s.Role != "" {
			return fmt.Sprintf("server %d is a learner until it has caught up, and %s", s.ID, cmp.Or(s.Lag, fmt.Sprintf("has entries up to %d", s.Last)))
		}
	}
	return ""
}

// describeMissing says why some voters don't count towards the quorum. A voter with a full disk still responds.
func describeMissing(now *clusterview.Status, missing []uint32) string {
	responds := func(s clusterview.Server) bool { return s.Answer != nil && slices.Contains(missing, s.ID) }
	if slices.ContainsFunc(now.Servers, responds) {
		return "no writes are acknowledged by " + wording.Servers(missing) + "; see 'driftless cluster status'"
	}
	return noResponse + wording.Servers(missing)
}

// diagnoseWhileWaiting prints notices while a command is slow. The returned function ends them, and returns the cause, if known.
func (t *Flags) diagnoseWhileWaiting(s cli.Streams, known *Context) (stop func() string) {
	if t.Endless {
		return func() string { return "" }
	}
	ctx, end := context.WithCancel(context.Background())
	var found delayDiagnosis
	var running sync.WaitGroup
	// The diagnosis needs copies, because commands modify their flags and their context.
	target, copied := *t, *known
	running.Go(func() { found.run(ctx, &target, &copied) })
	stopNotices := t.showDelay(s, &found)
	return func() string {
		stopNotices()
		end()
		running.Wait()
		return found.latest()
	}
}

// showDelay shows a command's progress, if it has any, and what the diagnosis finds.
func (t *Flags) showDelay(s cli.Streams, found *delayDiagnosis) (stop func()) {
	notice := func() string { return t.delayNotice(found.latest()) }
	if t.Progress == nil {
		return s.PrintDelayNotices(notice)
	}
	step := func() meter.Step { return t.Progress(cmp.Or(found.status.Load(), &clusterview.Status{})) }
	return s.ShowProgress(step, notice)
}

// delayNotice returns what a slow command prints beside its progress, given the cause that was found.
func (t *Flags) delayNotice(cause string) string {
	// The command is creating the cluster, so it is no problem that the cluster is absent, or does not serve yet.
	if len(t.NamedServers) > 0 && cause != causeNoAnswer && !strings.Contains(cause, noResponse) {
		cause = ""
	}
	if cause != "" || t.Paged || t.Progress != nil {
		return cause
	}
	return "still working"
}
