package formation

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/firststate"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// RoundPause is the pause between two rounds of observations.
const RoundPause = 100 * time.Millisecond

// A Server is a member's ID and client address. The ID is 0 where none is chosen yet.
type Server struct {
	ID      uint32
	Address string
}

// An Observed server has been asked for its status.
type Observed struct {
	Server
	Status  *api.StatusResponse // Status is nil if the server has not responded.
	Problem string              // Problem says why the server has not responded.
	// Claim is set if a working cluster lists this address for a member that does not respond.
	Claim *Claim
}

// A Claim names a member of a cluster.
type Claim struct {
	Cluster uint64
	ID      uint32
}

// Observations are the last round of answers. The zero value precedes the first round.
type Observations struct {
	Servers []Observed
	// Dialers has the status of the servers that have dialled empty ones, by address, as far as they have answered.
	Dialers map[string]*api.StatusResponse
	// Cluster is the most up-to-date status from the cluster that is to be joined.
	Cluster *api.StatusResponse

	// Rounds counts the earlier rounds in which the same processes have answered for the same clusters, and Elapsed is
	// the time since the first of them.
	Rounds  int
	Elapsed time.Duration
}

// Then returns the observations after another round, which began some time after the last one.
func (o Observations) Then(servers []Observed, after time.Duration) Observations {
	isSame := func(a, b Observed) bool {
		return a.Status != nil && b.Status != nil &&
			a.Status.GetProcess() == b.Status.GetProcess() && a.Status.GetCluster() == b.Status.GetCluster()
	}
	if !slices.EqualFunc(o.Servers, servers, isSame) {
		return Observations{Servers: servers}
	}
	return Observations{Servers: servers, Rounds: o.Rounds + 1, Elapsed: o.Elapsed + after}
}

// AllEmpty reports whether all servers have answered that they belong to no cluster.
func (o Observations) AllEmpty() bool { return o.count(Observed.isEmpty) == len(o.Servers) }

func (o Observations) first(is func(Observed) bool) *Observed {
	if at := slices.IndexFunc(o.Servers, is); at >= 0 {
		return &o.Servers[at]
	}
	return nil
}

func (o Observations) count(is func(Observed) bool) (count int) {
	for _, one := range o.Servers {
		if is(one) {
			count++
		}
	}
	return count
}

func (o Observations) ids() (ids []uint32) {
	for _, one := range o.Servers {
		ids = append(ids, one.ID)
	}
	return ids
}

// hasListenedLongEnough reports whether peers can have dialled even a server that says it has just started. Only the
// pauses count: the clock also runs while the machine of the caller and the servers is frozen.
func (o Observations) hasListenedLongEnough() bool {
	return time.Duration(o.Rounds)*RoundPause > protocol.DialledByWindow
}

func (s Observed) isSilent() bool       { return s.Status == nil }
func (s Observed) isEmpty() bool        { return s.Status != nil && !s.hasCluster() }
func (s Observed) hasCluster() bool     { return s.Status.GetCluster() != 0 }
func (s Observed) hasJustStarted() bool { return s.Status.GetJustStarted() }

// hasSeenElection discounts term 1 at the founder of a custom state machine, which has that term from its snapshot.
func (s Observed) hasSeenElection() bool {
	isFounding := s.Status.GetProgram() && s.Status.GetTerm() == firststate.FoundingTerm && s.Status.GetLast() == firststate.FoundingIndex
	return s.Status.GetTerm() > 0 && !isFounding
}

// state describes the state with which an empty server has started.
func (s Observed) state() *firststate.Report {
	return new(firststate.DecodeReport(s.Status.GetFirstState()))
}

// rulesChecksum is empty if the server has no access rules.
func (s Observed) rulesChecksum() string { return s.Status.GetSettings()[protocol.AccessSetting] }

// Silence returns the error that describes a server without a status.
func (s Observed) Silence() error {
	if s.ID == 0 {
		return fmt.Errorf("the member at %s does not answer: %s", s.Address, s.Problem)
	}
	return fmt.Errorf("server %d does not answer at %s: %s", s.ID, s.Address, s.Problem)
}

// confirm waits for the second round that the package comment explains.
func confirm() Step { return wait("waiting for a second check to confirm the state of the servers") }

// CommonVersions returns the newest feature level and state machine version that all servers are known to support.
func (o Observations) CommonVersions() (release, machine uint32) {
	release, machine = math.MaxUint32, math.MaxUint32
	for _, s := range o.Servers {
		release, machine = min(release, s.Status.GetNewestRelease()), min(machine, s.Status.GetNewestMachineVersion())
	}
	return max(1, release), max(1, machine) // A silent server has reported nothing.
}
