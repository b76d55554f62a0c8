package faults

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/ops/incidents"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/workload"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// causes maps each kind of fault in a plan for --diagnose to the cause that `driftless explain` should report for it.
var causes = map[plan.Kind]incidents.Cause{
	plan.Crash: incidents.Crash, plan.PowerCut: incidents.Crash, plan.Restart: incidents.Restart,
	plan.Pause: incidents.Pause, plan.Suspend: incidents.Pause,
	plan.CutLinks: incidents.Partition, plan.OneWayLinks: incidents.Partition, plan.DeadLinks: incidents.Partition,
	plan.SlowLinks: incidents.SlowLink, plan.SlowDisk: incidents.SlowDisk, plan.HungDisk: incidents.SlowDisk,
	plan.FullDisk: incidents.FullDisk, plan.FailingDisk: incidents.DiskError,
	plan.SlowStateMachine: incidents.SlowMachine, plan.Overload: incidents.Overload,
	plan.WipedDisk: incidents.Replaced, plan.CrashLoop: incidents.CrashLoop, plan.FullQuota: incidents.FullQuota,
	plan.ExpiredClient: incidents.ClientCertificate, plan.UnlistedClient: incidents.NotAllowed,
	plan.WrongCertificate: incidents.PeerCertificate, plan.WrongPeerAddress: incidents.WrongPeerAddress,
	plan.WrongAddress: incidents.WrongAddress,
}

// sideEffects maps a kind of fault to what else it really does to its server: the process ends, and so its port closes, or its peers
// can't reach it. A diagnosis that names only a side effect is incomplete instead of wrong.
var sideEffects = map[plan.Kind][]incidents.Cause{
	plan.Crash: {incidents.PortClosed}, plan.PowerCut: {incidents.PortClosed}, plan.Restart: {incidents.PortClosed},
	plan.FullDisk: {incidents.PortClosed}, plan.FailingDisk: {incidents.PortClosed},
	plan.WipedDisk: {incidents.Crash, incidents.PortClosed}, plan.CrashLoop: {incidents.Crash, incidents.PortClosed},
	plan.WrongAddress:     {incidents.Restart, incidents.PortClosed},
	plan.WrongCertificate: {incidents.Restart, incidents.PortClosed, incidents.Partition},
	plan.WrongPeerAddress: {incidents.Restart, incidents.PortClosed, incidents.Partition},
}

const (
	// noticedFrom is the duration from which a successful request counts as slow, and so as an outage that a client has noticed.
	noticedFrom    = 400 * time.Millisecond
	monitorTimeout = 2 * time.Second
	// clockSlack is the tolerance for comparing times, because the recordings may end a little before they are read.
	clockSlack = 500 * time.Millisecond
)

// A noticedOutage is a period in which every request of one client failed or was slow.
type noticedOutage struct {
	from, to time.Duration
	err      error // err is the error of the first request, or nil if that request was only slow.
}

// monitorRequests repeats a request until stop is called, and records the periods in which the request failed or was slow.
func (in *injector) monitorRequests(send func() error) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var client sync.WaitGroup
	client.Go(func() {
		for open := -1; seeded.Sleep(ctx, 100*time.Millisecond); {
			begun := in.Now()
			switch err := send(); {
			case workload.ReasonOf(err) == protocol.NoCluster:
				open = -1 // docs/recover/explain.md says that the refusals of an empty server are never reported.
			case err == nil && in.Now()-begun < noticedFrom:
				open = -1
			case open < 0:
				open, in.noticed = len(in.noticed), append(in.noticed, noticedOutage{begun, in.Now(), err})
			default:
				in.noticed[open].to = in.Now()
			}
		}
	})
	return func() {
		cancel()
		client.Wait()
	}
}

// beginDiagnosis starts a client that writes steadily. The returned function analyzes the servers' flight
// recordings as `driftless explain` does, and compares the reported incidents with the injected faults.
func (in *injector) beginDiagnosis() (end func()) {
	in.clients.AwaitService()
	stop := in.monitorRequests(func() error { return in.clients.Put("steady", in.Plan.Load.ValueBytes, monitorTimeout) })
	return func() {
		in.AwaitHealth()
		time.Sleep(max(3*time.Second, 12*time.Second-in.Now()))
		stop()
		var all, some []recording.File
		for _, m := range in.Members() {
			files := recording.Summaries(datadir.At(environment.Environment{FileSystem: m.Disk.Mount()}, world.Directory), time.Time{})
			all = append(all, files...)
			if !slices.Contains(in.Plan.MissingRecordings, m.ID) {
				some = append(some, files...)
			}
		}
		for _, file := range all {
			in.Logf("diagnosis", "%s", file.Content)
		}
		history := incidents.Read(all)
		found := history.Incidents(time.Time{}, time.Time{})
		_, now, _ := history.Period() // Take the time from the recordings, because the servers' clocks may all be wrong.
		whole := in.diagnose(in.caseOfRun(), found)
		whole.Denied = denied(in.noticed, found, now.Add(-in.Now()))
		partial := in.diagnose(result.MissingRecordings, incidents.Read(some).Incidents(time.Time{}, time.Time{}))
		in.Result.Diagnoses = []result.Diagnosis{whole, partial}
	}
}

func (in *injector) caseOfRun() string {
	if len(in.Result.Injections) == 1 && len(in.noticed) > 0 {
		return result.NoticedFault
	}
	return []string{result.NoFault, result.UnnoticedFault, result.TwoFaults}[len(in.Result.Injections)]
}

// diagnose logs and grades the incidents that were found.
func (in *injector) diagnose(which string, found []*incidents.Incident) result.Diagnosis {
	d := grade(in.Result.Injections, found, hostsOf(in.Machines))
	d.Case = which
	for _, incident := range found {
		d.Reported = append(d.Reported, incident.Text)
		in.Logf("diagnosis", "%s: %v %s %s", which, incident.Start, incident.Text, incident.Evidence)
	}
	return d
}

// denied returns a description of each outage that a client noticed, but during which no reported incident
// affected clients. The argument zero is the wall-clock time at which the run began.
func denied(noticed []noticedOutage, found []*incidents.Incident, zero time.Time) (all []string) {
	for _, t := range noticed {
		admits := func(i *incidents.Incident) bool {
			from := i.Start.Sub(zero)
			to := from + time.Duration(i.Seconds*float64(time.Second))
			return i.Effect != incidents.NoEffect && from < t.to+clockSlack && t.from < to+clockSlack
		}
		if !slices.ContainsFunc(found, admits) {
			all = append(all, fmt.Sprintf("from %v to %v, with the error %v", t.from, t.to, t.err))
		}
	}
	return all
}

// grade compares incidents with the injected faults. To name a server is wrong unless a fault has hit that server, even if the cause is
// given as unknown. To name links is wrong unless a fault has hit an end of each. Without any fault, every incident is wrong.
// The argument hosts has the servers' hosts in the order of their IDs.
func grade(injected []result.Injection, found []*incidents.Incident, hosts []string) (d result.Diagnosis) {
	named := map[int]bool{}
	for _, incident := range found {
		if len(injected) == 0 && len(incident.Faults) == 0 {
			d.Wrong = append(d.Wrong, "an incident")
		}
		for _, f := range incident.Faults {
			said := cmp.Or(f.Detail, f.Cause)
			for _, id := range f.Servers {
				fits := false
				for n, one := range injected {
					isSpared := func(id uint32) bool { return !slices.Contains(one.Hosts, hosts[id-1]) }
					switch kind := plan.Kind(one.Kind); {
					case isSpared(id) && (f.Peers == nil || slices.ContainsFunc(f.Peers, isSpared)):
					case said == causes[kind]:
						fits, named[n] = true, true
					case slices.Contains(sideEffects[kind], said) || said == incidents.Unknown:
						fits = true
					}
				}
				if !fits {
					d.Wrong = append(d.Wrong, fmt.Sprintf("%s at server %d", said, id))
				}
			}
		}
	}
	for n, one := range injected {
		if !named[n] {
			d.Missed = append(d.Missed, one.Kind)
		}
	}
	return d
}
