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
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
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

// sideEffects maps a kind of fault to the crash or restart that it involves. A diagnosis that names only the
// side effect is graded as incomplete instead of wrong.
var sideEffects = map[plan.Kind]incidents.Cause{
	plan.WipedDisk: incidents.Crash, plan.CrashLoop: incidents.Crash,
	plan.WrongCertificate: incidents.Restart, plan.WrongPeerAddress: incidents.Restart, plan.WrongAddress: incidents.Restart,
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
		var files []recording.File
		for _, m := range in.Members() {
			directory := datadir.At(environment.Environment{FileSystem: m.Disk.Mount()}, world.Directory)
			files = append(files, recording.Summaries(directory, time.Time{})...)
		}
		for _, file := range files {
			in.Logf("diagnosis", "%s", file.Content)
		}
		history := incidents.Read(files)
		found := history.Incidents(time.Time{}, time.Time{})
		_, now, _ := history.Period() // Take the time from the recordings, because the servers' clocks may all be wrong.
		in.Result.Diagnosis = in.grade(found)
		in.Result.Diagnosis.Denied = denied(in.noticed, found, now.Add(-in.Now()))
	}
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

// grade rates a diagnosis as wrong if it names a cause and server that match no injected fault, and as incomplete if it omits a fault.
func (in *injector) grade(found []*incidents.Incident) *result.Diagnosis {
	injected, named := in.Result.Injections, map[int]bool{}
	d := &result.Diagnosis{Case: []string{result.NoFault, "one fault, unnoticed", result.TwoFaults}[len(injected)], Grade: result.Right}
	if len(injected) == 1 && len(in.noticed) > 0 {
		d.Case = result.NoticedFault
	}
	isWrong := len(injected) == 0 && len(found) > 0
	for _, incident := range found {
		d.Reported = append(d.Reported, incident.Text)
		in.Logf("diagnosis", "%v %s %s", incident.Start, incident.Text, incident.Evidence)
		for _, f := range incident.Faults {
			for _, id := range f.Servers {
				fits := f.Cause == incidents.Unknown
				for n, one := range injected {
					switch kind, said := plan.Kind(one.Kind), cmp.Or(f.Detail, f.Cause); {
					case !slices.Contains(one.Hosts, in.Machines[id-1].Host):
					case said == causes[kind]:
						fits, named[n] = true, true
					case said == sideEffects[kind]:
						fits = true
					}
				}
				isWrong = isWrong || !fits
			}
		}
	}
	if isWrong {
		d.Grade = result.Wrong
	} else if len(named) < len(injected) {
		d.Grade = result.Incomplete
	}
	return d
}
