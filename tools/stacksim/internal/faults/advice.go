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

// The operator of a wreck has a runbook with the steps that `cluster status` advises for each kind of finding. So a run
// tests that the status finds the right kind at the right servers, and that those steps are safe and enough.

// patience is for how long the status must have said the same before the operator does something drastic.
const patience = 4 * time.Second

// A step reports whether there was anything to do.
type step func(*wreck, *clusterview.Finding) bool

var (
	memberCommand = regexp.MustCompile(`^driftless cluster (replace|add|promote|remove) (\d+)`)

	bringBack = []step{(*wreck).startServers, atNamed(mendNetwork), atNamed(mendDisk), atNamed(mountVolume)}
	mendLinks = []step{everywhere(mendNetwork)}
	mendDisks = []step{atNamed(mendDisk)}
	mendBoth  = []step{atNamed(mendNetwork), atNamed(mendDisk)}

	runbook = map[string][]step{
		string(clusterview.Silent):      append(slices.Clip(bringBack), atNamed(installEmpty), (*wreck).changeMember),
		string(clusterview.Stalled):     mendBoth,
		string(clusterview.Behind):      mendBoth,
		string(clusterview.CutOff):      mendLinks,
		string(clusterview.Unreachable): mendLinks,
		clusterview.NoMemberAnswers:     bringBack,
		clusterview.NoLeader:            append(slices.Clip(bringBack), (*wreck).recoverAsAdvised),
		clusterview.NoMajority:          append(slices.Clip(bringBack), (*wreck).recoverAsAdvised),
		clusterview.MajorityEmptied:     {atNamed(mountVolume), (*wreck).recoverAsAdvised},
		clusterview.EmptyDirectory:      {atNamed(mountVolume), atNamed(mendNetwork), (*wreck).changeMember},
		clusterview.FormerDirectory:     {atNamed(mountVolume), atNamed(mendNetwork), (*wreck).emptyDirectory},
		clusterview.AddressTaken:        {(*wreck).startServers, (*wreck).changeMember},
		clusterview.UnfinishedJoin:      append(slices.Clip(mendBoth), (*wreck).changeMember),
		clusterview.MissingVote:         {(*wreck).changeMember},
		clusterview.SilentAddress:       bringBack[:2],
		clusterview.StrayServer:         {(*wreck).stopStrays},

		protocol.HungDisk:                mendDisks,
		protocol.FullDisk:                mendDisks,
		problems.FullLog.Name:            mendDisks,
		problems.NoSpaceForSnapshot.Name: mendDisks,
		problems.UnwrittenHistory.Name:   mendDisks,
		problems.OverdueSnapshot.Name:    mendDisks,
		problems.NoLink.Name:             mendLinks,
		problems.FailingForwarding.Name:  mendLinks,
		problems.Removed.Name:            {(*wreck).stopStrays},
	}

	// lingering are the kinds about a seed's own load and settings, and about what is over.
	lingering = []string{
		problems.NearQuota.Name, problems.OtherRules.Name, clusterview.UnequalSetting, clusterview.RestartLoop,
		protocol.SlowDisk, protocol.SlowLink, protocol.SlowMachine,
	}
)

// outlastsRepair reports whether a finding may remain in a cluster that has no defect.
func (in *injector) outlastsRepair(f clusterview.Finding) bool {
	return slices.Contains(lingering, f.Kind) ||
		(f.Kind == problems.FailingRequests.Name && in.clients.HasSmallQuota()) ||
		(f.Kind == problems.RefusedCertificates.Name && in.clients.HasExpiredTenant())
}

// followAdvice does what the status says until that finds nothing wrong, and is right about it.
func (w *wreck) followAdvice() {
	w.Await(result.Advice, "the advice to end in a healthy cluster", func() (err error) {
		w.now, err = w.status()
		if err == nil && w.now.Newest.GetCluster() == 0 {
			err = fmt.Errorf("only empty servers answer: %q", w.now.Warnings)
		}
		if err != nil { // The manual and the status then say to look at each machine.
			w.said = ""
			w.follow(bringBack, &clusterview.Finding{})
			return err
		}
		now := w.now
		w.checkFigures(now)
		found := slices.DeleteFunc(slices.Clone(now.Findings), w.outlastsRepair)
		if _, summary := now.Health(); summary != w.said || w.Troubles > 1 {
			w.said, w.since = summary, time.Now()
		}
		w.Logf("operator", "READS %q", now.Warnings)
		if len(found) == 0 && now.Settled && !now.Outdated {
			if len(now.Findings) > 0 {
				w.Exempt(result.WarningLingers)
			}
			if now.NextStep != "" {
				w.finalize()
			}
			return w.checkHealthy(now)
		}
		for _, i := range w.random.Perm(len(found)) { // People do not always begin at the top.
			if w.follow(runbook[found[i].Kind], &found[i]) {
				break
			}
		}
		return fmt.Errorf("the status says %q", now.Warnings)
	})
}

// follow tries steps in their order, until there is something to do.
func (w *wreck) follow(steps []step, f *clusterview.Finding) bool {
	return slices.ContainsFunc(steps, func(do step) bool { return do(w, f) })
}

// machinesOf returns those that a finding or its command names. A finding without names is about all.
func (w *wreck) machinesOf(f *clusterview.Finding) []*world.Machine {
	ids := f.Servers
	if named := memberCommand.FindStringSubmatch(f.Command); named != nil && len(ids) == 0 {
		ids = []uint32{uint32(world.Must(strconv.Atoi(named[2])))}
	}
	return slices.DeleteFunc(w.Members(), func(m *world.Machine) bool { return len(ids) > 0 && !slices.Contains(ids, m.ID) })
}

func atNamed(what chore) step {
	return func(w *wreck, f *clusterview.Finding) bool { return w.do(what, w.machinesOf(f)) }
}

func everywhere(what chore) step {
	return func(w *wreck, _ *clusterview.Finding) bool { return w.do(what, w.Machines) }
}

// startServers also mends a disk that keeps a server from starting, since its log says so.
func (w *wreck) startServers(f *clusterview.Finding) bool {
	runs := func(m *world.Machine) bool { return errorOf(m.Metrics()) == nil }
	return w.do(start, w.machinesOf(f)) || w.do(mendDisk, slices.DeleteFunc(w.machinesOf(f), runs))
}

// stopStrays stops the former members at whose addresses the cluster expects no server.
func (w *wreck) stopStrays(*clusterview.Finding) (hasStopped bool) {
	for _, m := range w.Members() {
		isExpected := slices.ContainsFunc(w.now.Servers, func(s clusterview.Server) bool { return s.ClientAddress == m.Address() })
		if slices.Contains(w.now.Removed, m.Address()) && !isExpected {
			w.Result.Events["advice followed: the operator stops a server"]++
			w.leave(m, start, m.Kill())
			hasStopped = true
		}
	}
	return hasStopped
}

func (w *wreck) emptyDirectory(f *clusterview.Finding) bool {
	if f.Command == "" { // The members can't be changed now.
		return false
	}
	w.Result.Events["advice followed: the operator empties a directory"]++
	for _, m := range w.machinesOf(f) {
		if m.CatchUp() == nil {
			w.Fail(result.Advice, "the advice gives up the data of %s, which is a member: %s", m.Name, f.Line())
		}
		m.Wipe()
	}
	return true
}

// changeMember runs the command of a finding, once a server runs for it.
func (w *wreck) changeMember(f *clusterview.Finding) bool {
	command, named := memberCommand.FindStringSubmatch(f.Command), w.machinesOf(f)
	if command == nil || len(named) == 0 {
		return false
	}
	name, m := command[1], named[0]
	own, err := m.Status()
	isUnmounted := func(d defect) bool { return d.at == m && d.needs == mountVolume }
	if err != nil || (f.Kind == string(clusterview.Silent) && own.GetCluster() != 0) {
		return false // The command for a silent server needs an empty one in its place.
	}
	if w.has(isUnmounted) {
		w.Fail(result.Advice, "the advice gives up the data of %s, whose volume is just not mounted: %s", m.Name, f.Line())
	}
	w.Result.Events["advice followed: the operator runs "+name]++
	_ = w.command(name, func(ctx context.Context, s *operator.Session) error {
		switch name {
		case "add":
			return errorOf(s.Add(ctx, serversOf(m)[0], false))
		case "remove": // That is the first step for a lost learner.
			if _, err := s.Remove(ctx, m.ID); err != nil {
				return err
			}
			return errorOf(s.Add(ctx, serversOf(m)[0], true))
		case "promote":
			return errorOf(s.Promote(ctx, m.ID))
		}
		return errorOf(s.Replace(ctx, serversOf(m)[0]))
	})
	w.since = time.Now()
	return true
}

func (w *wreck) has(is func(defect) bool) bool { return slices.ContainsFunc(w.defects, is) }

// recoverAsAdvised makes a new cluster of the directories that are left.
func (w *wreck) recoverAsAdvised(f *clusterview.Finding) bool {
	if f.Command == "" || time.Since(w.since) < patience {
		return false
	}
	if 2*w.losses < len(w.Members()) {
		w.Fail(result.Advice, "the advice gives up a cluster that has lost only %d of its members: %s", w.losses, f.Line())
	}
	w.Result.Events["advice followed: the operator runs recover"]++
	w.recoverFrom(func() *operator.Survivor {
		w.repairAll()
		best, lack := w.chooseSurvivor(slices.DeleteFunc(w.Members(), func(m *world.Machine) bool {
			return errorOf(readSurvivor(m.Files(), 0)) != nil
		}))
		if lack != nil {
			w.Exempt(result.LostWithDisks)
		}
		return best
	})
	w.AwaitHealth()
	w.before, w.losses, w.said = figures{}, 0, ""
	w.Disturb(0)
	return true
}

// figures are those of a cluster that never fall.
type figures struct {
	revision         uint64
	release, version uint32
}

func (f *fault) figures() figures {
	release, version := f.Model.Versions()
	if f.Plan.Cluster.Machine != plan.Store {
		return figures{release: release, version: version}
	}
	return figures{revision: f.Model.Now().Revision, release: release}
}

// checkFigures fails if a status presents old figures as known, or draws advice from them.
func (w *wreck) checkFigures(now *clusterview.Status) {
	got, least := figures{now.Revision, now.Release, now.MachineVersion}, w.before
	isOld := got.revision < least.revision || got.release < least.release || got.version < least.version
	if isOld && (!now.Outdated || now.NextStep != "") {
		w.Fail(result.Advice, "the status shows %+v after the cluster has had %+v, and says %q", got, least, now.NextStep)
	}
}

// checkHealthy returns an error unless the cluster takes a write, and all that a status lists get it.
func (w *wreck) checkHealthy(now *clusterview.Status) error {
	err := w.clients.Write(context.Background(), plan.GoClient, 0, workload.FailoverTime)
	for _, m := range w.Members() {
		if err == nil && slices.ContainsFunc(now.Servers, func(s clusterview.Server) bool { return s.ID == m.ID }) {
			err = m.CatchUp()
		}
	}
	if err != nil {
		return fmt.Errorf("the status finds nothing wrong, but: %w", err)
	}
	return nil
}
