package faults

import (
	"context"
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

// causes are what `driftless explain` should call the faults.
var causes = map[plan.Kind]incidents.Cause{
	plan.Crash: incidents.Crash, plan.PowerCut: incidents.Crash, plan.Restart: incidents.Restart,
	plan.Pause: incidents.Pause, plan.Suspend: incidents.Pause,
	plan.CutLinks: incidents.Partition, plan.OneWayLinks: incidents.Partition, plan.DeadLinks: incidents.Partition,
	plan.SlowLinks: incidents.SlowLink, plan.SlowDisk: incidents.SlowDisk, plan.HungDisk: incidents.SlowDisk,
	plan.FullDisk: incidents.FullDisk, plan.FailingDisk: incidents.DiskError,
	plan.SlowMachine: incidents.SlowMachine, plan.Overload: incidents.Overload,
}

// noticedFrom is how long a write must take for a client to notice a fault.
const noticedFrom = 400 * time.Millisecond

// beginDiagnosis has a client write steadily. In the end the recordings are explained, and that is graded.
func (in *injector) beginDiagnosis() (end func()) {
	in.clients.AwaitService()
	ctx, stop := context.WithCancel(context.Background())
	noticed := false
	var writer sync.WaitGroup
	writer.Go(func() {
		for seeded.Sleep(ctx, 100*time.Millisecond) {
			begun := time.Now()
			err := in.clients.Write(context.Background(), plan.GoClient, in.Plan.Load.ValueBytes, 2*time.Second)
			noticed = noticed || err != nil || time.Since(begun) >= noticedFrom
		}
	})
	return func() {
		in.AwaitHealth()
		time.Sleep(max(3*time.Second, 12*time.Second-in.Now()))
		stop()
		writer.Wait()
		var files []recording.File
		for _, m := range in.Members() {
			directory := datadir.At(environment.Environment{FileSystem: m.Disk.Mount()}, world.Directory)
			files = append(files, recording.Summaries(directory, time.Time{})...)
		}
		for _, file := range files {
			in.Logf("diagnosis", "%s", file.Content)
		}
		in.Result.Diagnosis = in.grade(incidents.Read(files).Incidents(time.Time{}, time.Time{}), noticed)
	}
}

// grade calls a diagnosis wrong if it names any cause or server that was not hit, and right if it names each fault.
func (in *injector) grade(found []*incidents.Incident, noticed bool) *result.Diagnosis {
	injected, named := in.Result.Injections, map[int]bool{}
	d := &result.Diagnosis{Case: []string{result.NoFault, "one fault, unnoticed", "two faults"}[len(injected)], Grade: result.Right}
	if len(injected) == 1 && noticed {
		d.Case = result.NoticedFault
	}
	isWrong := len(injected) == 0 && len(found) > 0
	for _, incident := range found {
		d.Said = append(d.Said, incident.Text)
		in.Logf("diagnosis", "%v %s %s", incident.Start, incident.Text, incident.Evidence)
		for _, f := range incident.Faults {
			for _, id := range f.Servers {
				fits := f.Cause == incidents.Unknown
				for n, one := range injected {
					if causes[plan.Kind(one.Kind)] == f.Cause && slices.Contains(one.Hosts, in.Machines[id-1].Host) {
						fits, named[n] = true, true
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
