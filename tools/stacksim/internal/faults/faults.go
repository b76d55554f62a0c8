// Package faults carries out the faults of a plan, and is the operator who creates and repairs the cluster.
//
// Invariants:
//
//   - A fault ends by itself, and leaves nothing to repair.
//   - Data is destroyed at one server at a time, and only after the last loss was repaired. So no acknowledged write
//     may be lost, unless the whole cluster is. Only [plan.Neglect] piles losses up.
//   - The operator acts through package operator, as the commands do, and by what the manual says.
package faults

import (
	"context"
	"crypto/tls"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/workload"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// An overlap says what may happen during a fault.
type overlap int

const (
	// withAll: anything.
	withAll overlap = iota
	// withOperator: anything but another such fault. It ends when the cluster is healthy.
	withOperator
	// alone: nothing, because the product promises the outcome only if the rest of the cluster is well.
	alone
	// withCreation: only the creation of the cluster, and the faults at sites and milestones.
	withCreation
)

var kinds = map[plan.Kind]struct {
	inject  func(*fault)
	overlap overlap
}{
	plan.Crash:       {(*fault).crash, withAll},
	plan.PowerCut:    {(*fault).cutPower, withAll},
	plan.Restart:     {(*fault).restart, withAll},
	plan.Pause:       {(*fault).pause, withAll},
	plan.ClockDrift:  {(*fault).driftClocks, withAll},
	plan.Suspend:     {(*fault).suspend, withAll},
	plan.Hardships:   {(*fault).endure, alone},
	plan.EarlyOutage: {(*fault).endureCreation, withCreation},
	plan.Quiet:       {(*fault).quiet, alone},
	plan.Death:       {(*fault).die, withOperator},
	plan.Diverge:     {(*fault).diverge, alone},
	plan.Stranger:    {(*fault).lendAddress, withOperator},
	plan.Clone:       {(*fault).clone, alone},
	plan.Degradation: {(*fault).degrade, alone},
	plan.SlowMachine: {(*fault).slowMachines, withAll},
	plan.Overload:    {(*fault).overload, withAll},

	plan.CrashLoop:        {(*fault).crashRepeatedly, withAll},
	plan.FullQuota:        {(*fault).fillQuota, withAll},
	plan.ExpiredClient:    {(*fault).useExpiredCertificate, withAll},
	plan.UnlistedClient:   {(*fault).useUnlistedName, withAll},
	plan.WrongCertificate: {(*fault).swapPeerCertificate, withAll},
	plan.WrongPeerAddress: {(*fault).misstatePeerAddress, withAll},
	plan.WrongAddress:     {(*fault).misstateAddress, withAll},

	plan.CutLinks:    {(*fault).cutLinks, withAll},
	plan.OneWayLinks: {(*fault).cutOneWay, withAll},
	plan.SlowLinks:   {(*fault).slowLinks, withAll},
	plan.NarrowLinks: {(*fault).narrowLinks, withAll},
	plan.DeadLinks:   {(*fault).silenceLinks, withAll},
	plan.ResetLinks:  {(*fault).resetLinks, withAll},

	plan.LostFile: {(*fault).removeFile, alone},
	plan.SlowCall: {(*fault).slowCalls, alone},

	plan.SlowDisk:    {(*fault).slowDisks, withAll},
	plan.HungDisk:    {(*fault).hangDisks, withAll},
	plan.FullDisk:    {(*fault).fillDisks, withAll},
	plan.FailingDisk: {(*fault).failDisk, withAll},
	plan.WipedDisk:   {(*fault).wipeDisk, withOperator},
	plan.OldDisk:     {(*fault).rollBackDisk, alone},
	plan.OldLog:      {(*fault).rollBackLog, alone},
	plan.DamagedFile: {(*fault).damageFile, alone},

	plan.Transfer:    {(*fault).transfer, withAll},
	plan.Snapshot:    {(*fault).snapshot, withAll},
	plan.Finalize:    {(*fault).finalize, withAll},
	plan.Upgrade:     {(*fault).upgrade, withAll},
	plan.AddKeys:     {(*fault).addKeys, withOperator},
	plan.Backup:      {(*fault).backUp, withOperator},
	plan.Scheduled:   {(*fault).scheduleBackups, withOperator},
	plan.Rebootstrap: {(*fault).bootstrapAgain, alone},
	plan.Move:        {(*fault).move, withOperator},
	plan.AddRemove:   {(*fault).addAndRemove, withOperator},
	plan.LeftBehind:  {(*fault).leaveBehind, alone},
	plan.Restore:     {(*fault).restore, withOperator},
	plan.Recover:     {(*fault).recoverCluster, withOperator},
	plan.Recreate:    {(*fault).recreate, withOperator},
	plan.Neglect:     {(*fault).neglect, withOperator},
	plan.Misstep:     {(*fault).misstep, alone},
	plan.StaleLeader: {(*fault).askStaleLeader, alone},
}

// An injector is what the faults of a run share.
type injector struct {
	*world.World
	clients  *workload.Workload
	previous *world.Machine // the server that was hit last
	busy     chan struct{}  // full while the operator creates or repairs the cluster
	running  sync.WaitGroup
	twins    int // commands of a second operator that have not ended
	sites    sites
	noticed  []trouble // by the clients of a diagnosis

	atNextMilestone func() // or nil

	firstBackup  []byte // from which servers create their cluster by themselves, or nil
	operatorDisk *memfs.Disk
	operatorTLS  *tls.Config
}

// Run creates the cluster and injects the plan's faults. It returns when all have ended.
func Run(w *world.World, clients *workload.Workload) {
	in := &injector{
		World: w, clients: clients, busy: make(chan struct{}, 1),
		operatorDisk: memfs.New(w.Plan.Seed), operatorTLS: w.TLS(world.OperatorName),
	}
	w.AtSite, w.Reached = in.atSite, in.atMilestone
	if w.Plan.Timing.FaultsAtOnce {
		in.setTraps(true)
	}
	in.employAll()
	in.busy <- struct{}{}
	in.running.Go(func() {
		in.newFault(plan.Fault{Details: w.Plan.Seed}).bootstrap()
		w.AwaitHealth()
		<-in.busy
	})
	if !w.Plan.Timing.FaultsAtOnce {
		in.running.Wait()
	}
	if w.Plan.Diagnose {
		defer in.beginDiagnosis()()
	}
	var resume func()
	for _, planned := range w.Plan.Faults {
		if planned.AwaitsService {
			in.running.Wait()
			_ = clients.Write(context.Background(), plan.GoClient, 0, workload.FailoverTime) // A fault at a site may be under way.
		}
		// By docs/reference/api.md, a client changes to a restored cluster only while most of its addresses answer.
		// It must do so now if a drill will leave it idle, or if a fault may demand service with a server down.
		mayStrand := kinds[planned.Kind].overlap == alone && !w.Plan.KeepsCluster()
		if w.Plan.Entry == plan.SomeAddresses && (planned.IsDrill || mayStrand) {
			in.running.Wait()
			clients.AwaitService()
		}
		if planned.IsDrill && resume == nil {
			resume = clients.Hush()
		}
		time.Sleep(planned.After)
		in.start(in.newFault(planned))
	}
	in.settle()
	if resume != nil {
		resume()
	}
	if !w.Plan.Diagnose {
		in.newFault(plan.Fault{Details: w.Plan.Seed, Target: plan.Leader}).examine()
	}
}

// examine ends a run with the checks that any healthy cluster must pass, whatever its faults were.
func (f *fault) examine() {
	f.overlap = alone
	f.quiet()
	f.settle()
	f.clients.Hush()
	f.resolveTarget()
	f.Troubles++
	plan.OneOf(f.random, f.backUp, f.testClaims, f.restartAll)()
	f.Troubles--
	f.settle()
	f.checkRecovery(plan.OneOf(f.random, f.Members()...))
}

// settle waits until all faults have ended, and the cluster is healthy.
func (in *injector) settle() {
	in.running.Wait()
	if in.sites.followUps > 0 {
		time.Sleep(followUpTime)
	}
	in.closeSites()
	in.awaitTwins()
	in.AwaitHealth()
}

// employAll starts the first members of a cluster.
func (in *injector) employAll() {
	for n, m := range in.Machines[:in.Plan.Cluster.Servers] {
		m.Employ(uint32(n + 1))
	}
}

func (in *injector) start(f *fault) {
	kind := kinds[f.Kind]
	switch f.overlap = kind.overlap; f.overlap {
	case withAll:
		in.setTraps(true)
		in.running.Go(func() { f.run(kind.inject) })
	case withOperator:
		in.busy <- struct{}{}
		in.setTraps(true)
		in.running.Go(func() {
			f.run(kind.inject)
			in.AwaitHealth()
			<-in.busy
		})
	case alone:
		in.settle()

		f.run(kind.inject)
		in.AwaitHealth()
	case withCreation:
		f.run(kind.inject)
	}
}

// A fault is one that is being injected.
type fault struct {
	*injector
	plan.Fault
	random      *rand.Rand       // for its details
	servers     []*world.Machine // that it hits. For a client they are the leader, from which the client is parted
	host        string           // of the first of them, or of the client
	alsoHit     []string         // hosts that are as much affected as that
	mishaps     int              // of its commands so far
	powerCuts   int              // during them
	moved       []*world.Machine // by its hardships, once for each move
	relocating  sync.WaitGroup   // has the calls that tell the leader of those moves
	overlap     overlap
	isInCommand bool
	hasCompany  bool // a second operator has begun another procedure beside its own
	isTwin      bool // its commands are those of a second operator
}

func (in *injector) newFault(planned plan.Fault) *fault {
	return &fault{injector: in, Fault: planned, random: rand.New(rand.NewPCG(planned.Details, 1))}
}

// run injects the fault into a burst of requests, and records it.
func (f *fault) run(inject func(*fault)) {
	hosts := f.resolveTarget()
	if f.overlap != withCreation { // The creation would be over before requests have piled up.
		f.pileUp()
	}
	f.Logf("fault", "BEGINS %v: %v", f.Fault, hosts)
	at := len(f.Result.Injections)
	f.Result.Injections = append(f.Result.Injections,
		result.Injection{Number: f.Number, Kind: string(f.Kind), Hosts: hosts, Began: f.Now()})
	f.Troubles++
	inject(f)
	f.Troubles--
	f.Disturb(0)
	f.Result.Injections[at].Ended, f.Result.Injections[at].Hosts = f.Now(), append(hosts, f.alsoHit...)
	f.Logf("fault", "ENDS %v", f.Fault)
	f.clients.Burst()
}

// resolveTarget chooses whom the fault hits, and returns their hosts. Any member stands in for one that there is not.
func (f *fault) resolveTarget() (hosts []string) {
	leader, members := f.Leader(), f.Members()
	candidates := slices.DeleteFunc(slices.Clone(members), func(m *world.Machine) bool {
		switch f.Target {
		case plan.Previous:
			return m != f.previous
		case plan.Favourite:
			return m != f.LastChoice(plan.StickyStreamBalancer)
		case plan.First:
			return m != members[0]
		}
		return (m == leader) == (f.Target == plan.Follower || f.Target == plan.Followers)
	})
	if len(candidates) == 0 {
		candidates = members
	}
	f.previous = plan.OneOf(f.random, candidates...)
	f.servers, f.host = []*world.Machine{f.previous}, f.previous.Host
	switch f.Target {
	case plan.Followers:
		f.servers, f.host = candidates, candidates[0].Host
	case plan.All:
		f.servers = members
	case plan.Client:
		f.host = plan.OneOf(f.random, workload.Hosts[0], workload.Hosts[1], operatorHost)
		return []string{f.host}
	}
	return hostsOf(f.servers)
}

func hostsOf(machines []*world.Machine) (hosts []string) {
	for _, m := range machines {
		hosts = append(hosts, m.Host)
	}
	return hosts
}

func without(machines []*world.Machine, one *world.Machine) []*world.Machine {
	return slices.DeleteFunc(slices.Clone(machines), func(m *world.Machine) bool { return m == one })
}

// during does something to each server that is hit, and undoes it when the fault has lasted.
func (f *fault) during(do func(*world.Machine) (undo func())) {
	defer doAll(f.servers, do)()
	f.last()
}

func doAll[T any](all []T, do func(T) (undo func())) (undoAll func()) {
	var undos []func()
	for _, one := range all {
		undos = append(undos, do(one))
	}
	return func() {
		for _, undo := range undos {
			undo()
		}
	}
}

func (f *fault) oneIn(n int) bool { return f.random.IntN(n) == 0 }

// upTo returns a duration up to one of some limits.
func (f *fault) upTo(limits ...time.Duration) time.Duration {
	return 1 + time.Duration(f.random.Int64N(int64(plan.OneOf(f.random, limits...))))
}
