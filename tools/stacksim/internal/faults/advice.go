package faults

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/workload"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// The simulated operator has a runbook, which maps kinds of finding to the steps that `cluster status` advises. A run thus
// tests that the status reports the right findings for the right servers, and that the advised steps are safe and sufficient.

// recoveryDelay is how long the status's summary must stay unchanged before the operator resorts to disaster recovery.
const recoveryDelay = 4 * time.Second

// A step is one action of the runbook. It reports whether it found anything to do.
type step func(*damagedCluster, *clusterview.Finding) bool

var (
	memberCommand = regexp.MustCompile(`^driftless cluster (replace|add|promote|remove) (\d+)`)

	bringBack = []step{(*damagedCluster).startServers, atNamed(fixNetwork), atNamed(fixDisk), atNamed(mountVolume)}
	fixLinks  = []step{everywhere(fixNetwork)}
	fixDisks  = []step{atNamed(fixDisk)}
	fixBoth   = []step{atNamed(fixNetwork), atNamed(fixDisk)}

	runbook = map[string][]step{
		string(clusterview.Silent):      append(slices.Clip(bringBack), atNamed(installEmpty), (*damagedCluster).changeMember),
		string(clusterview.Stalled):     fixBoth,
		string(clusterview.Behind):      fixBoth,
		string(clusterview.CutOff):      fixLinks,
		string(clusterview.Unreachable): fixLinks,
		clusterview.NoMemberAnswers:     bringBack,
		clusterview.NoLeader:            append(slices.Clip(bringBack), (*damagedCluster).recoverAsAdvised),
		clusterview.NoMajority:          append(slices.Clip(bringBack), (*damagedCluster).recoverAsAdvised),
		clusterview.MajorityEmptied:     {atNamed(mountVolume), (*damagedCluster).recoverAsAdvised},
		clusterview.EmptyDirectory:      {atNamed(mountVolume), atNamed(fixNetwork), (*damagedCluster).changeMember},
		clusterview.FormerDirectory:     {atNamed(mountVolume), atNamed(fixNetwork), (*damagedCluster).emptyDirectory},
		clusterview.AddressTaken:        {(*damagedCluster).startServers, (*damagedCluster).changeMember},
		clusterview.UnfinishedJoin:      append(slices.Clip(fixBoth), (*damagedCluster).changeMember),
		clusterview.MissingVote:         {(*damagedCluster).changeMember},
		clusterview.SilentAddress:       bringBack[:2],
		clusterview.StrayServer:         {(*damagedCluster).stopStrays},

		protocol.HungDisk:                fixDisks,
		protocol.FullDisk:                fixDisks,
		problems.FullLog.Name:            fixDisks,
		problems.NoSpaceForSnapshot.Name: fixDisks,
		problems.UnwrittenHistory.Name:   fixDisks,
		problems.OverdueSnapshot.Name:    fixDisks,
		problems.NoLink.Name:             fixLinks,
		problems.FailingForwarding.Name:  fixLinks,
		problems.Removed.Name:            {(*damagedCluster).stopStrays},
	}

	// lingeringFindings may outlast a repair, because a seed's workload or settings cause them, or they describe faults that have ended.
	lingeringFindings = []string{
		problems.NearQuota.Name, problems.OtherRules.Name, clusterview.UnequalSetting, clusterview.RestartLoop,
		protocol.SlowDisk, protocol.SlowLink, protocol.SlowMachine,
	}
)

// outlastsRepair reports whether a finding may remain even after every defect has been repaired.
func (in *injector) outlastsRepair(f clusterview.Finding) bool {
	return slices.Contains(lingeringFindings, f.Kind) ||
		(f.Kind == problems.FailingRequests.Name && in.clients.HasSmallQuota()) ||
		(f.Kind == problems.RefusedCertificates.Name && in.clients.HasExpiredTenant())
}

// followAdvice follows the advice of the status until the status reports no problem and the cluster really is healthy.
func (c *damagedCluster) followAdvice() {
	c.Await(result.Advice, "the advice to end in a healthy cluster", func() (err error) {
		c.now, err = c.status()
		if err == nil && c.now.Newest.GetCluster() == 0 {
			err = fmt.Errorf("only empty servers answer: %q", c.now.Warnings)
		}
		if err != nil { // Without a usable status, the manual tells the operator to check each machine.
			c.summary = ""
			c.follow(bringBack, &clusterview.Finding{})
			return err
		}
		now := c.now
		c.checkWatermarks(now)
		found := slices.DeleteFunc(slices.Clone(now.Findings), c.outlastsRepair)
		if _, summary := now.Health(); summary != c.summary || c.ActiveFaults > 1 {
			c.summary, c.since = summary, time.Now()
		}
		c.Logf("operator", "READS %q", now.Warnings)
		if len(found) == 0 && now.Settled && !now.Outdated {
			if len(now.Findings) > 0 {
				c.Exempt(result.WarningLingers)
			}
			if now.NextStep != "" {
				c.finalize()
			}
			return c.checkHealthy(now)
		}
		for _, i := range c.random.Perm(len(found)) { // Real operators do not always begin with the first finding.
			if c.follow(runbook[found[i].Kind], &found[i]) {
				break
			}
		}
		return fmt.Errorf("the status says %q", now.Warnings)
	})
}

// follow tries the steps in order, and stops at the first step that finds something to do. It reports whether any step did.
func (c *damagedCluster) follow(steps []step, f *clusterview.Finding) bool {
	return slices.ContainsFunc(steps, func(do step) bool { return do(c, f) })
}

// machinesOf returns the members that a finding or its command names. If the finding names none, it returns all members.
func (c *damagedCluster) machinesOf(f *clusterview.Finding) []*world.Machine {
	ids := f.Servers
	if named := memberCommand.FindStringSubmatch(f.Command); named != nil && len(ids) == 0 {
		ids = []uint32{uint32(world.Must(strconv.Atoi(named[2])))}
	}
	return slices.DeleteFunc(c.Members(), func(m *world.Machine) bool { return len(ids) > 0 && !slices.Contains(ids, m.ID) })
}

func atNamed(what repairAction) step {
	return func(w *damagedCluster, f *clusterview.Finding) bool { return w.do(what, w.machinesOf(f)) }
}

func everywhere(what repairAction) step {
	return func(w *damagedCluster, _ *clusterview.Finding) bool { return w.do(what, w.Machines) }
}

// startServers starts the stopped servers that a finding names. If there is none to start, it repairs the disks
// of the named servers that don't respond, as their logs would advise.
func (c *damagedCluster) startServers(f *clusterview.Finding) bool {
	runs := func(m *world.Machine) bool { return errorOf(m.Metrics()) == nil }
	return c.do(startServer, c.machinesOf(f)) || c.do(fixDisk, slices.DeleteFunc(c.machinesOf(f), runs))
}

// stopStrays stops each removed server, unless the cluster now expects another member at that server's address.
func (c *damagedCluster) stopStrays(*clusterview.Finding) (hasStopped bool) {
	for _, m := range c.Members() {
		isExpected := slices.ContainsFunc(c.now.Servers, func(s clusterview.Server) bool { return s.ClientAddress == m.Address() })
		if slices.Contains(c.now.Removed, m.Address()) && !isExpected {
			c.Result.Events["advice followed: the operator stops a server"]++
			c.addDefect(m, startServer, m.Kill())
			hasStopped = true
		}
	}
	return hasStopped
}

func (c *damagedCluster) emptyDirectory(f *clusterview.Finding) bool {
	if f.Command == "" { // The status offers no command while the membership can't be changed.
		return false
	}
	c.Result.Events["advice followed: the operator empties a directory"]++
	for _, m := range c.machinesOf(f) {
		if m.CatchUp() == nil {
			c.Fail(result.Advice, "the advice gives up the data of %s, which is a member: %s", m.Name, f.Line())
		}
		m.Wipe()
	}
	return true
}

// changeMember runs the membership command that a finding advises, provided that the named server is running.
func (c *damagedCluster) changeMember(f *clusterview.Finding) bool {
	command, named := memberCommand.FindStringSubmatch(f.Command), c.machinesOf(f)
	if command == nil || len(named) == 0 {
		return false
	}
	name, m := command[1], named[0]
	own, err := m.Status()
	isUnmounted := func(d defect) bool { return d.at == m && d.needs == mountVolume }
	if err != nil || (f.Kind == string(clusterview.Silent) && own.GetCluster() != 0) {
		return false // The command for a silent server applies only once an empty server runs in its place.
	}
	if c.has(isUnmounted) {
		c.Fail(result.Advice, "the advice gives up the data of %s, whose volume is just not mounted: %s", m.Name, f.Line())
	}
	c.Result.Events["advice followed: the operator runs "+name]++
	_ = c.command(name, func(ctx context.Context, s *operator.Session) error {
		switch name {
		case "add":
			return errorOf(s.Add(ctx, serversOf(m)[0], false))
		case "remove": // A lost learner must be removed before it can be added again.
			if _, err := s.Remove(ctx, m.ID); err != nil {
				return err
			}
			return errorOf(s.Add(ctx, serversOf(m)[0], true))
		case "promote":
			return errorOf(s.Promote(ctx, m.ID))
		}
		return errorOf(s.Replace(ctx, serversOf(m)[0]))
	})
	c.since = time.Now()
	return true
}

func (c *damagedCluster) has(is func(defect) bool) bool { return slices.ContainsFunc(c.defects, is) }

// recoverAsAdvised performs a disaster recovery: it creates a new cluster from the best remaining data directory.
func (c *damagedCluster) recoverAsAdvised(f *clusterview.Finding) bool {
	if f.Command == "" || time.Since(c.since) < recoveryDelay {
		return false
	}
	if 2*c.losses < len(c.Members()) {
		c.Fail(result.Advice, "the advice gives up a cluster that has lost only %d of its members: %s", c.losses, f.Line())
	}
	c.Result.Events["advice followed: the operator runs recover"]++
	c.recoverFrom(func() *operator.Survivor {
		c.repairAll()
		best, lack := c.chooseSurvivor(slices.DeleteFunc(c.Members(), func(m *world.Machine) bool {
			return errorOf(readSurvivor(m.Files(), 0)) != nil
		}))
		if lack != nil {
			c.Exempt(result.MajorityOfDisksLost)
		}
		return best
	})
	c.AwaitHealth()
	c.before, c.losses, c.summary = watermarks{}, 0, ""
	c.AllowFailures(0)
	return true
}

// watermarks are the values that never decrease in a cluster: its revision, feature level and state machine version.
type watermarks struct {
	revision         uint64
	release, version uint32
}

func (f *fault) watermarks() watermarks {
	release, version := f.Model.Versions()
	if f.Plan.Cluster.Machine != plan.Store {
		return watermarks{release: release, version: version}
	}
	return watermarks{revision: f.Model.CurrentState().Revision, release: release}
}

// checkWatermarks fails the run if the status shows lower watermarks than the cluster had before the damage,
// unless the status is marked as outdated and suggests no next step.
func (c *damagedCluster) checkWatermarks(now *clusterview.Status) {
	got, least := watermarks{now.Revision, now.Release, now.MachineVersion}, c.before
	isOld := got.revision < least.revision || got.release < least.release || got.version < least.version
	if isOld && (!now.Outdated || now.NextStep != "") {
		c.Fail(result.Advice, "the status shows %+v after the cluster has had %+v, and says %q", got, least, now.NextStep)
	}
}

// checkHealthy returns an error unless the cluster accepts a write, and every server that the status lists catches up.
func (c *damagedCluster) checkHealthy(now *clusterview.Status) error {
	err := c.clients.Write(context.Background(), plan.GoClient, 0, workload.FailoverTime)
	for _, m := range c.Members() {
		if err == nil && slices.ContainsFunc(now.Servers, func(s clusterview.Server) bool { return s.ID == m.ID }) {
			err = m.CatchUp()
		}
	}
	if err != nil {
		return fmt.Errorf("the status finds nothing wrong, but: %w", err)
	}
	return nil
}
