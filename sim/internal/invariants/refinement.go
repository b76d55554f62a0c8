package invariants

import (
	"runtime"

	"github.com/driftless-raft/driftless/internal/sim/refinement"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/spec"
)

// A Refinement checks that every step of a run corresponds to an action of the specification (spec/README.md).
//
// In the specification, the value of an entry is the hash of the log up to that entry. A follower's entries are
// therefore equal to the leader's entries only if the two logs match.
type Refinement struct {
	refinement.Checker
	cluster *cluster.Cluster
	steps   uint64
}

// With Options.Lemmas, the lemmas of the specification's proof are evaluated once in every auditEvery steps. Each lemma
// is tried with up to auditSamples combinations of values for its variables.
const auditEvery, auditSamples = 500, 100

// canAudit says whether the proof's lemmas can be evaluated. It is false in WebAssembly, so that the linker leaves the
// lemmas out of the playground's download.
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

// Started tells the specification that a server has restarted with only its durable state.
func (r *Refinement) Started(s *cluster.Server) {
	r.Restarted(numbered(s), s.LastState.Commit)
	r.Settled(s)
}

// crashed tells the specification that a server's process has ended.
func (r *Refinement) crashed(s *cluster.Server) { r.State.Crash(SpecServer(s)) }

// Persisted checks a server's new durable state against the specification.
func (r *Refinement) Persisted(s *cluster.Server) {
	log := &s.Disk.DurableLog
	durable := refinement.Durable{Term: log.Hard.Term, Vote: log.Hard.Vote, Last: log.Last}
	if log.Last > 0 {
		durable.Value = log.At(log.Last).Hash
	}
	r.Checker.Persisted(numbered(s), durable)
}

// Wrote checks that the specification allows a server to write an entry.
func (r *Refinement) Wrote(s *cluster.Server, e *raft.Entry, value uint64) {
	r.Checker.Wrote(numbered(s), e, value)
}

// Sent checks that the specification allows a server to send a message.
func (r *Refinement) Sent(s *cluster.Server, m *raft.Message) { r.Checker.Sent(numbered(s), m) }

// Settled compares a server's state with its state in the specification, after a step's effects have been carried out.
func (r *Refinement) Settled(s *cluster.Server) {
	seen := &s.LastState
	r.Checker.Settled(numbered(s), &refinement.View{
		Term: seen.Term, Vote: seen.Vote, Role: seen.Role, Commit: seen.Commit, Last: seen.Last, Configured: seen.Configured,
	})
}

// serves checks that the specification allows every waiting read that a server could serve now.
func (r *Refinement) serves(s *cluster.Server) {
	r.Serves(numbered(s), func(point raft.ReadPoint) (raft.Index, raft.ReadOutcome) {
		return s.Machine.Index, s.Driver.Resolve(&point)
	})
}

// Stepped performs the actions of the specification that correspond to a step, and fails the run if they are not
// allowed.
func (r *Refinement) Stepped(s *cluster.Server, in *raft.Input, out *raft.Effects) {
	r.Checker.Stepped(numbered(s), s.Driver.Node(), in, out)
	r.serves(s)
	if !canAudit {
		return
	}
	// With no samples, Audit only reports a violation that was found while the actions were performed.
	samples := 0
	r.steps++
	if r.steps%auditEvery == 0 {
		samples = auditSamples
	}
	if violation := r.State.Audit(samples); violation != nil {
		r.cluster.Fail("refinement", "a lemma of the proof does not hold: %s", violation.Why)
	}
}
