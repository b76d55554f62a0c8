package faults

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// status returns what `driftless cluster status` shows.
func (f *fault) status() (*clusterview.Status, error) {
	target := f.target(f.Members(), f.Cluster)
	target.Environment = environment.Environment{Dialer: f.Dialer(f.Connect(operatorHost))}
	session := world.Must(operator.Open(target))
	defer session.Close()
	return target.StatusIn(operator.Poll(context.Background(), session.Client, target.Servers, false))
}

var survivedFailures = regexp.MustCompile(`Writes survive the failure of (\d+)`)

// testClaims tests what the status claims: writes must survive the stated number of failures, and if there is no
// warning, a server must survive a restart. Servers may already be broken, but no fault may begin or end meanwhile.
func (f *fault) testClaims() {
	time.Sleep(2 * reportTime)
	now, err := f.status()
	if err != nil {
		return
	}
	_, summary := now.Health()
	f.Logf("operator", "RELIES on %q, with the warnings %q", summary, now.Warnings)
	f.expectEqualRules(now)
	if claim := survivedFailures.FindStringSubmatch(summary); claim != nil {
		f.testSpareVoters(world.Must(strconv.Atoi(claim[1])), summary)
	}
	if len(now.Warnings) == 0 {
		f.testRestart(f.servers[0])
	}
}

func (f *fault) testSpareVoters(count int, summary string) {
	// Skip servers that a hardship has put out of service: the claim is about additional failures, and a paused server can't be stopped.
	stopped := slices.DeleteFunc(f.Members(), func(m *world.Machine) bool { return m.Outages > 0 })
	f.random.Shuffle(len(stopped), func(i, j int) { stopped[i], stopped[j] = stopped[j], stopped[i] })
	stopped = stopped[:count]
	if leader := f.Leader(); leader != nil && !slices.Contains(stopped, leader) && f.oneIn(2) {
		stopped[0] = leader
	}
	defer doAll(stopped, plan.OneOf(f.random, (*world.Machine).Stop, (*world.Machine).Kill, (*world.Machine).PowerOff))()
	f.Await(result.ClaimsHold, fmt.Sprintf("a write without %v, after %q", hostsOf(stopped), summary), f.clients.WriteWithNewClient)
}

func (f *fault) testRestart(m *world.Machine) {
	plan.OneOf(f.random, m.Stop, m.Kill)()()
	f.Await(result.ClaimsHold, m.Name+" to start again, after a status without warnings", func() error {
		now, err := m.Status()
		if err == nil && now.GetCluster() != f.Cluster {
			return errors.New("it has lost its cluster")
		}
		return err
	})
}

// expectEqualRules checks that every running member enforces the access rules, unless the status shows a warning.
func (f *fault) expectEqualRules(now *clusterview.Status) {
	for _, m := range f.Members() {
		if f.Plan.Cluster.Access && len(now.Warnings) == 0 && m.Process != nil && !m.Process.HasAccessRules() {
			f.Fail(result.ClaimsHold, "%s enforces no rules, and the status has no warning", m.Name)
		}
	}
}

// restartAll restarts all servers, so that each reloads its snapshot and log, and then checks each server's watch history.
func (f *fault) restartAll() {
	for _, m := range f.Members() {
		if f.oneIn(2) {
			m.Compact()
		}
	}
	f.clients.AwaitService()
	doAll(f.Members(), plan.OneOf(f.random, (*world.Machine).Stop, (*world.Machine).Stop, (*world.Machine).PowerOff))()
	f.AwaitHealth()
	for _, m := range f.Members() {
		f.clients.CheckWatchHistory(m)
	}
	f.clients.AwaitService()
}
