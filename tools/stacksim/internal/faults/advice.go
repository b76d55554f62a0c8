package faults

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// The operator of a wreck reads the words that `cluster status` prints, so those are what is tested. Advice that leaves a
// step out, or puts a drastic one first, is followed all the same.

// patience is for how long the status must have said the same before the operator does something drastic.
const patience = 4 * time.Second

// An instruction is a phrase that the operator understands. Following it reports whether there was anything to do.
type instruction struct {
	phrase *regexp.Regexp
	follow func(w *wreck, line string) bool
}

var (
	memberCommand = regexp.MustCompile(`driftless cluster (replace|add|promote|remove)`)
	namedServers  = regexp.MustCompile(`[Ss]ervers? (\d+(?:(?:, | and )\d+)*)`)
	// A quotedSymptom stands within the warning about a lost majority, whose steps are for other servers.
	quotedSymptom = regexp.MustCompile(`\. [^.]*valid requests keep failing`)
	// ofTheWorld are the warnings about a seed's own load and settings, and about what is over.
	ofTheWorld = regexp.MustCompile(`^The (quota|setting|access rules) |keeps restarting|^The [^.]* (is|are) slow|` +
		`^[^.]*(the store holds|keep failing with QUOTA_EXCEEDED)`)
	// ofExpiredTenant is the warning about a tenant that keeps calling after its last certificate has expired.
	ofExpiredTenant = regexp.MustCompile(`keeps refusing client certificates[^:]*: it has expired`)

	instructions = []instruction{
		{regexp.MustCompile(`[Ss]tart (each silent server|servers? \d|it,)`), (*wreck).startServers},
		{regexp.MustCompile(`its network`), atNamedServers(mendNetwork)},
		{regexp.MustCompile(`(peer|client) ports`), everywhere(mendNetwork)},
		{regexp.MustCompile(`and its disk|Free space|Check the volume and`), atNamedServers(mendDisk)},
		{regexp.MustCompile(`their disks hang`), everywhere(mendDisk)},
		{regexp.MustCompile(`the volume is mounted|have their disks`), atNamedServers(mountVolume)},
		{regexp.MustCompile(`start an empty server`), atNamedServers(installEmpty)},
		{regexp.MustCompile(`with an empty directory`), (*wreck).emptyDirectory},
		{regexp.MustCompile(`stop it`), (*wreck).stopServer},
		{memberCommand, (*wreck).changeMember},
		{regexp.MustCompile(`driftless cluster recover`), (*wreck).recoverAsAdvised},
		{regexp.MustCompile(`driftless cluster finalize-upgrade`), (*wreck).finalizeUpgrade},
	}
)

// followAdvice does what the status says until that finds nothing wrong, and is right about it.
func (w *wreck) followAdvice() {
	w.Await(result.Advice, "the advice to end in a healthy cluster", func() error {
		now, err := w.status()
		if err != nil { // The runbook then says to look at each machine.
			w.said = ""
			_ = w.startServers("") || w.do(mendNetwork, w.Machines) || w.do(mendDisk, w.Machines)
			return err
		}
		w.checkFigures(now)
		warnings := slices.DeleteFunc(slices.Clone(now.Warnings), ofTheWorld.MatchString)
		if w.clients.HasExpiredTenant() {
			warnings = slices.DeleteFunc(warnings, ofExpiredTenant.MatchString)
		}
		if _, summary := now.Health(); summary != w.said || w.Troubles > 1 {
			w.said, w.since = summary, time.Now()
		}
		lines := append(slices.Clone(warnings), now.NextStep)
		for i := range now.Servers {
			if s := &now.Servers[i]; s.Problem != "" {
				lines = append(lines, fmt.Sprintf("Server %d: %s", s.ID, s.Problem))
			}
		}
		w.Logf("operator", "READS %q", lines)
		if len(warnings) == 0 && now.Settled && !now.Outdated {
			w.followLine(now.NextStep)
			return w.checkHealthy(now)
		}
		for _, i := range w.random.Perm(len(lines)) { // People do not always begin at the top.
			if w.followLine(lines[i]) {
				break
			}
		}
		return fmt.Errorf("the status says %q", lines)
	})
}

// followLine tries the steps of a line in their order, until there is something to do.
func (w *wreck) followLine(line string) bool {
	steps := slices.DeleteFunc(slices.Clone(instructions), func(i instruction) bool { return !i.phrase.MatchString(line) })
	slices.SortFunc(steps, func(a, b instruction) int {
		return a.phrase.FindStringIndex(line)[0] - b.phrase.FindStringIndex(line)[0]
	})
	return slices.ContainsFunc(steps, func(step instruction) bool { return step.follow(w, line) })
}

// machinesIn returns those that a line names first, by ID or else by address. A line without names is about all.
func (w *wreck) machinesIn(line string) []*world.Machine {
	var ids []string
	if match := namedServers.FindStringSubmatch(quotedSymptom.ReplaceAllString(line, "")); match != nil {
		ids = strings.Fields(strings.ReplaceAll(match[1], ",", ""))
	} else if !strings.HasPrefix(line, "The server at ") {
		return w.Members()
	}
	return slices.DeleteFunc(w.Members(), func(m *world.Machine) bool {
		return !slices.Contains(ids, fmt.Sprint(m.ID)) && !strings.Contains(line, m.Address())
	})
}

func atNamedServers(what chore) func(*wreck, string) bool {
	return func(w *wreck, line string) bool { return w.do(what, w.machinesIn(line)) }
}

func everywhere(what chore) func(*wreck, string) bool {
	return func(w *wreck, _ string) bool { return w.do(what, w.Machines) }
}

// startServers also mends a disk that keeps a server from starting, since its log says so.
func (w *wreck) startServers(line string) bool {
	runs := func(m *world.Machine) bool { return errorOf(m.Metrics()) == nil }
	return w.do(start, w.machinesIn(line)) || w.do(mendDisk, slices.DeleteFunc(w.machinesIn(line), runs))
}

func (w *wreck) stopServer(line string) bool {
	w.Result.Events["advice followed: the operator stops a server"]++
	for _, m := range w.machinesIn(line) {
		w.leave(m, start, m.Kill())
	}
	return true
}

func (w *wreck) emptyDirectory(line string) bool {
	w.Result.Events["advice followed: the operator empties a directory"]++
	for _, m := range w.machinesIn(line) {
		if m.CatchUp() == nil {
			w.Fail(result.Advice, "the advice gives up the data of %s, which is a member: %s", m.Name, line)
		}
		m.Wipe()
	}
	return true
}

func (w *wreck) finalizeUpgrade(string) bool {
	w.finalize()
	return true
}

// changeMember runs the command of a line, once a server runs for it.
func (w *wreck) changeMember(line string) bool {
	name, named := memberCommand.FindStringSubmatch(line)[1], w.machinesIn(line)
	if len(named) == 0 {
		return false
	}
	m := named[0]
	own, err := m.Status()
	isUnmounted := func(d defect) bool { return d.at == m && d.needs == mountVolume }
	if err != nil || strings.Contains(line, "start an empty server") && (own.GetCluster() != 0 || w.has(isUnmounted)) {
		return false // That is for a server that is lost for good.
	}
	if w.has(isUnmounted) {
		w.Fail(result.Advice, "the advice gives up the data of %s, whose volume is just not mounted: %s", m.Name, line)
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
func (w *wreck) recoverAsAdvised(line string) bool {
	if time.Since(w.since) < patience {
		return false
	}
	if 2*w.losses < len(w.Members()) {
		w.Fail(result.Advice, "the advice gives up a cluster that has lost only %d of its members: %s", w.losses, line)
	}
	for _, m := range w.Members() {
		own, _ := m.Status()
		if own.GetCluster() != 0 && own.GetLast() == 0 && !strings.Contains(line, "every server") {
			w.Fail(result.Advice, "%s is no survivor, and would block the recovery: %s", m.Name, line)
		}
	}
	w.Result.Events["advice followed: the operator runs recover"]++
	w.recoverFrom(func() *operator.Survivor {
		w.repairAll()
		best, lack := w.chooseSurvivor(slices.DeleteFunc(w.Members(), func(m *world.Machine) bool {
			return errorOf(readSurvivor(m.Files(), 0)) != nil
		}))
		if lack != nil {
			if !strings.Contains(line, "loses the writes") {
				w.Fail(result.Advice, "%v, and the advice has not warned of that: %s", lack, line)
			}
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
	err := w.clients.Write(context.Background(), plan.GoClient, 0, failoverTime)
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
