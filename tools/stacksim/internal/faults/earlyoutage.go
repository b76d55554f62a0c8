package faults

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// awaitMomentOfCreation returns when the new cluster first has a leader, or when a call first succeeds at one of its
// servers, or a little later. The initial state is chosen and transferred within milliseconds, so a time that is
// counted from the start of the run would rarely fall between those steps.
func (f *fault) awaitMomentOfCreation() {
	for !f.HasLeader() { // If no server is ever elected, the creation reports that.
		time.Sleep(time.Millisecond)
	}
	f.Troubles++
	defer func() { f.Troubles-- }()
	defer f.slowTransfers()()
	write := func(*world.Machine) error { return f.clients.Write(context.Background(), plan.GRPC, 0, time.Second) }
	read := (*world.Machine).CatchUp
	call := plan.OneOf(f.random, (*world.Machine).Ready, read, read, write, nil)
	if call != nil {
		f.awaitFirstSuccess(call)
	}
	if call == nil || f.oneIn(3) {
		plan.OneOf(f.random, f.Members()...).AwaitDiskWrites(f.random.IntN(40), time.Second)
	}
}

// slowTransfers narrows the links between the members, so that the few kilobytes of existing data take as long to
// transfer as a real database does on a good network.
func (f *fault) slowTransfers() (repair func()) {
	var links []direction
	for _, m := range f.Members() {
		links = append(links, fromOne(m.Host, hostsOf(without(f.Members(), m)))...)
	}
	return f.impair(links, memnet.Impairment{ByteTime: f.upTo(50 * time.Microsecond)})
}

// awaitFirstSuccess repeats a call for each member, and returns as soon as one of these calls has succeeded.
func (f *fault) awaitFirstSuccess(call func(*world.Machine) error) {
	waiting, end := context.WithTimeout(context.Background(), world.RecoveryTime)
	defer end()
	for _, m := range f.Members() {
		f.running.Go(func() {
			for seeded.Sleep(waiting, rand.N(5*time.Millisecond)) {
				if call(m) == nil {
					end()
				}
			}
		})
	}
	<-waiting.Done()
}

// earlyOutage takes a server out of a new cluster until the other servers have served without it. To them, that is the
// same as the loss of the server's disk.
func (f *fault) earlyOutage() {
	lost := f.servers[0]
	lose := plan.OneOf(f.random, (*world.Machine).Kill, (*world.Machine).PowerOff, (*world.Machine).Stop, f.isolate)
	defer lose(lost)()
	f.last()
	for begun := time.Now(); f.hasQuorumWithout(lost); time.Sleep(100 * time.Millisecond) {
		f.Evaluate(result.Recovers)
		f.Disturb(0) // The creation waits for the lost server, and must not give up meanwhile.
		err := f.clients.WriteAfresh()
		if err == nil {
			f.Result.Events["new clusters that served without a server"]++
			return
		}
		if time.Since(begun) > world.RecoveryTime {
			f.Fail(result.Recovers, "a quorum of the new cluster does not serve without %s: %v", lost.Name, err)
		}
	}
}

// hasQuorumWithout reports whether the other servers are a quorum of the complete cluster. They are not while the
// operator has yet to reach them, or while the cluster is still growing from one server. A server that does not answer
// counts, because its fault will end.
func (f *fault) hasQuorumWithout(lost *world.Machine) bool {
	members, voters := f.Members(), 0
	isLearner := func(member server.MemberStatus) bool { return !member.Voter }
	isComplete := func(now *server.Status) bool {
		return now.Settled && len(now.Members) == len(members) && !slices.ContainsFunc(now.Members, isLearner)
	}
	for _, m := range without(members, lost) {
		now, err := m.Metrics()
		if err != nil || isComplete(&now.Status) {
			voters++
		}
	}
	return voters > len(members)/2
}
