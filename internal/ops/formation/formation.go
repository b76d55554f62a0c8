// Package formation decides what an empty server may become: an initial member of a new cluster, a member of an
// existing cluster, or nothing yet. Every way to create or join a cluster calls [Next], which does no I/O.
//
// The difficulty is that a new server looks exactly like a member that has lost its disk. Two invariants must hold,
// however often a caller is interrupted, repeated or stalled:
//
//  1. No cluster is created while another one may still take the servers for its members.
//  2. An identity that may have voted is never given to an empty server. Such a server joins as a new incarnation.
//
// Servers are asked one after another, so a single round of answers can show a state that never existed:
//
//	server 1 answers    "I have the plan, and have seen no election"
//	                    servers 1 and 2 elect a leader, and server 2 loses its disk
//	server 2 answers    "I am empty"
//
// Giving server 2 the plan again would let it vote twice. So a step that hands out an identity needs two rounds in
// which the same processes answer: in the second, server 1 shows its term. The request names the process, so that a
// server refuses it if it has restarted while the caller stalled.
//
// The invariants hold while only a minority loses its disks. A majority can take every trace of an election with it.
package formation

import (
	"fmt"

	"github.com/driftless-raft/driftless/api"
)

// An Intent is what a caller wants. It is one of [Create], [CreateOnce], [Restore], [FollowRecord], [FollowList],
// [Admit] and [Rejoin]. It brings its own random numbers.
type Intent interface {
	next(seen Observations) Step
}

// Next returns the next step towards an intent.
func Next(intent Intent, seen Observations) Step { return intent.next(seen) }

// A Verdict says how a caller continues.
type Verdict int

// The verdicts.
const (
	Wait   Verdict = iota // observe again after [RoundPause]
	Act                   // send the requests in their order, and stop at the first that fails
	Done                  // nothing is left to do
	Refuse                // the intent can't be reached safely
)

// A Step is a decision.
type Step struct {
	Verdict  Verdict
	Reason   error // for Wait and Refuse
	Requests []Request
	Cluster  uint64   // for Act and Done: the cluster that the servers then belong to
	Foreign  bool     // for Done: that cluster was created otherwise
	Warnings []string // for the operator
}

// A Request goes to one server. Either Bootstrap or Join is set.
type Request struct {
	To        Server
	Bootstrap *api.BootstrapRequest
	Join      *api.JoinRequest
}

func wait(format string, arguments ...any) Step {
	return Step{Verdict: Wait, Reason: fmt.Errorf(format, arguments...)}
}

func refuse(format string, arguments ...any) Step {
	return Step{Verdict: Refuse, Reason: fmt.Errorf(format, arguments...)}
}

func act(cluster uint64, requests ...Request) Step {
	if len(requests) == 0 {
		return Step{Verdict: Done, Cluster: cluster}
	}
	return Step{Verdict: Act, Cluster: cluster, Requests: requests}
}
