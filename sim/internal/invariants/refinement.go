package invariants

import (
	"runtime"

	"github.com/driftless-raft/driftless/internal/refinement"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/spec"
)

// A Refinement follows a run with the specification (docs/internals/spec.md).
//
// All entries have the hash of the chain of entries that they end as their value.
// A follower's are the ones that its leader made; that they say the same is
// checked when they are written.
type Refinement struct {
	refinement.Checker
	cluster *cluster.Cluster
	steps   uint64
}

// With Options.Lemmas, each lemma is evaluated for auditSamples values after one step of auditEvery.
const auditEvery, auditSamples = 500, 100

// canAudit is false in WebAssembly, so that the linker leaves the lemmas out of the playground's download.
const canAudit = runtime.GOARCH != "wasm"

// SpecServer returns the specification's number for a server's current incarnation.
func SpecServer(s *cluster.Server) spec.Server { return spec.Server(s.Incarnation) + 1 }

func numbered(s *cluster.Server) refinement.Server {
	return refinement.Server{Member: s.Member, Number: SpecServer(s)}
}

func (r *Refinement) numberOf(m raft.Member) spec.Server {
	log, incarnation := r.cluster.DurableLog(m)
	if log == nil {
		return spec.Nobody
	}
	return spec.Server(incarnation) + 1
}

func (r *Refinement) bootstrapped(c *raft.Configuration) {
	r.steps = 0
	r.NumberOf = r.numberOf
	r.ChecksLeases = r.cluster.Options.ClocksWithinBound()
	r.Fail = func(format string, arguments ...any) { r.cluster.Fail("refinement", format, arguments...) }
	if r.cluster.Options.Lemmas && !canAudit {
		r.cluster.Fail("refinement", "lemmas can't be evaluated in WebAssembly")
	}
	r.Init(r.Configuration(c), r.cluster.Options.Lemmas)
}

// Started explains a start: what is durable is all there is.
func (r *Refinement) Started(s *cluster.Server) {
	r.Restarted(numbered(s), s.LastState.Commit)
	r.Settled(s)
}

// crashed explains the end of a server's process.
func (r *Refinement) crashed(s *cluster.Server) { r.State.Crash(SpecServer(s)) }

// Persisted explains that another write is durable.
func (r *Refinement) Persisted(s *cluster.Server) {
	log := &s.Disk.DurableLog
	durable := refinement.Durable{Term: log.Hard.Term, Vote: log.Hard.Vote, Last: log.Last}
	if log.Last > 0 {
		durable.Value = log.At(log.Last).Hash
	}
	r.Checker.Persisted(numbered(s), durable)
}

// Wrote explains an entry on its way to a server's disk.
func (r *Refinement) Wrote(s *cluster.Server, e *raft.Entry, value uint64) {
	r.Checker.Wrote(numbered(s), e, value)
}

// Sent explains a message that leaves a server.
func (r *Refinement) Sent(s *cluster.Server, m *raft.Message) { r.Checker.Sent(numbered(s), m) }

// Settled compares a server with the specification, when what it did is done.
func (r *Refinement) Settled(s *cluster.Server) {
	seen := &s.LastState
	r.Checker.Settled(numbered(s), &refinement.View{
		Term: seen.Term, Vote: seen.Vote, Role: seen.Role, Commit: seen.Commit, Last: seen.Last, Configured: seen.Configured,
	})
}

// serves explains the reads that a server would serve now.
func (r *Refinement) serves(s *cluster.Server) {
	r.Serves(numbered(s), func(point raft.ReadPoint) (raft.Index, raft.ReadOutcome) {
		return s.Machine.Index, s.Driver.Resolve(&point)
	})
}

// Stepped explains what a step has changed.
func (r *Refinement) Stepped(s *cluster.Server, in *raft.Input, out *raft.Effects) {
	r.Checker.Stepped(numbered(s), s.Driver.Node(), in, out)
	r.serves(s)
	if !canAudit {
		return
	}
	samples := 0 // preconditions have been evaluated already
	r.steps++
	if r.steps%auditEvery == 0 {
		samples = auditSamples
	}
	if violation := r.State.Audit(samples); violation != nil {
		r.cluster.Fail("refinement", "a lemma of the proof does not hold: %s", violation.Why)
	}
}
