package workload

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

// A transport sends one attempt of a request to one server, without the Go client.
type transport interface {
	openSession(ctx context.Context, to destination) (uint64, error)
	send(ctx context.Context, to destination, r *request) error
}

// A destination is the server to which an attempt is sent, and the cluster and session that the attempt names.
type destination struct {
	address string
	cluster uint64       // cluster is 0 if the attempt names no cluster.
	session *api.Session // session is nil if the attempt uses no session.
}

// A directCaller simulates a client in another language, which sends requests to random servers and manages its own session.
type directCaller struct {
	*Workload
	transport         transport
	session, sequence uint64
	sent              []sentWrite // sent has the latest writes that may have taken effect, if Load.Duplicates is set.
}

var errNumberReused = errors.New("the number was used before")

// A sentWrite is a write that was sent in a session, and that can be sent again as a duplicate.
type sentWrite struct {
	*request
	to       destination
	answered bool
}

// repeatLate sends a duplicate of an earlier write, as a proxy or a message queue might.
func (d *directCaller) repeatLate(ctx context.Context) {
	w := seeded.OneOf(d.sent[len(d.sent)-1], seeded.OneOf(d.sent...))
	w.to.address = d.anyServer()
	d.world.Result.Events["late duplicates"]++
	if err := d.transport.send(ctx, w.to, w.request); outcomeOf(err) == model.Answered {
		d.checkOutcome(w.request, model.Answered, err)
	}
}

// mayReuseNumber reports whether the servers are certain to refuse r if it reuses the previous write's sequence number.
func (d *directCaller) mayReuseNumber(r *request) bool {
	last := d.sent[len(d.sent)-1]
	return last.answered && last.to.session.GetSequence() == d.sequence && d.world.Model.KeepsDigests() &&
		len(r.values) > 0 && len(r.values[0]) > 0
}

// send implements [route].
func (d *directCaller) send(ctx context.Context, r *request) (model.Outcome, error) {
	cluster, err := d.clusterFor(r)
	if err != nil {
		return model.Refused, err
	}
	to := destination{address: d.anyServer(), cluster: cluster}
	if r.at != nil {
		to.address = r.at.Address()
	}
	if len(d.sent) > 0 && rand.N(4) == 0 {
		d.repeatLate(ctx)
	}
	if r.writes() && r.at == nil && !d.world.Quiet && rand.N(3) > 0 {
		return d.sendInSession(ctx, to, r)
	}
	err = d.transport.send(ctx, to, r)
	return outcomeOf(err), err
}

// sendInSession sends a write in a session, and retries it at random servers while earlier attempts may still be in flight.
func (d *directCaller) sendInSession(ctx context.Context, to destination, r *request) (outcome model.Outcome, err error) {
	if d.session == 0 {
		if d.session, err = d.transport.openSession(ctx, to); err != nil {
			return model.Refused, err
		}
		d.sequence = seeded.OneOf(0, rand.Uint64N(1<<62))
	}
	reuses := len(d.sent) > 0 && rand.N(8) == 0 && d.mayReuseNumber(r)
	if !reuses {
		d.sequence += seeded.OneOf(1, 1+rand.Uint64N(1000))
	}
	defer func() {
		if outcome != model.Refused && d.world.Plan.Load.Duplicates {
			d.sent = append(d.sent[max(0, len(d.sent)-4):], sentWrite{r, to, outcome == model.Answered})
		}
	}()
	to.session, outcome = &api.Session{Id: d.session, Sequence: d.sequence}, model.Refused
	for attempts := 4; attempts > 0 && ctx.Err() == nil; attempts-- {
		limited, cancel := context.WithTimeout(ctx, d.drawTimeout())
		err = d.transport.send(limited, to, r)
		cancel()
		switch {
		case outcomeOf(err) == model.Answered:
			return model.Answered, err
		case reuses && ReasonOf(err) == protocol.SessionOvertaken:
			return outcome, errNumberReused
		case ReasonOf(err) == protocol.SessionEnded:
			d.session = 0
			return outcome, err
		case !d.mayFailWith(r, err), ReasonOf(err) == protocol.NotAllowed:
			return outcome, err // Don't retry, so that checkOutcome sees this error.
		case outcomeOf(err) == model.Unknown:
			outcome = model.Unknown
		}
		to.address = d.anyServer()
		seeded.Sleep(ctx, rand.N(200*time.Millisecond))
	}
	return outcome, cmp.Or(err, ctx.Err())
}

// outcomeOf returns what a caller may conclude from the error of one attempt, according to docs/reference/errors.md.
func outcomeOf(err error) model.Outcome {
	switch reason := ReasonOf(err); {
	case err == nil || reason == protocol.ResponseTooLong:
		return model.Answered
	case reason == "" || reason == protocol.OutcomeUnknown:
		return model.Unknown
	}
	return model.Refused
}

// ReasonOf returns the reason of an error from any route, or "" if no server has given one.
func ReasonOf(err error) string {
	if failure, is := errors.AsType[*httpError](err); is {
		return failure.Reason
	}
	if failure, is := errors.AsType[*client.Error](err); is {
		return failure.Reason
	}
	reason, _ := errorinfo.Reason(err)
	return reason
}
