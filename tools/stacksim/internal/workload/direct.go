package workload

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

// A transport sends one attempt of a request to one server, without the Go client.
type transport interface {
	openSession(ctx context.Context, to destination) (uint64, error)
	send(ctx context.Context, to destination, r *request) error
}

// A destination is where an attempt goes, and what it names.
type destination struct {
	address string
	cluster uint64       // or 0
	session *api.Session // or nil
}

// A direct is a caller in another language. It asks any server, and keeps a session by itself.
type direct struct {
	*Workload
	transport         transport
	session, sequence uint64
	sent              []sentWrite // the last ones that may have taken effect
}

var errNumberReused = errors.New("the number was used before")

// A sentWrite is one of a session.
type sentWrite struct {
	*request
	to       destination
	answered bool
}

// repeatLate sends an earlier write again, as a proxy or a queue may.
func (d *direct) repeatLate(ctx context.Context) {
	w := seeded.OneOf(d.sent[len(d.sent)-1], seeded.OneOf(d.sent...))
	w.to.address = d.anyServer()
	d.world.Result.Events["late duplicates"]++
	if err := d.transport.send(ctx, w.to, w.request); outcomeOf(err) == model.Answered {
		d.judge(w.request, model.Answered, err)
	}
}

// mayReuseNumber reports whether the servers must refuse a write with the number of the last one.
func (d *direct) mayReuseNumber(r *request) bool {
	last := d.sent[len(d.sent)-1]
	return last.answered && last.to.session.GetSequence() == d.sequence && d.world.Model.KeepsDigests() &&
		len(r.values) > 0 && len(r.values[0]) > 0
}

// send is a route.
func (d *direct) send(ctx context.Context, r *request) (model.Outcome, error) {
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

// sendInSession repeats a write at any server, while its earlier attempts may still be under way.
func (d *direct) sendInSession(ctx context.Context, to destination, r *request) (outcome model.Outcome, err error) {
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
		case reuses && reasonOf(err) == protocol.SessionOvertaken:
			return outcome, errNumberReused
		case reasonOf(err) == protocol.SessionEnded:
			d.session = 0
			return outcome, err
		case !d.mayFailWith(r, err), reasonOf(err) == protocol.NotAllowed:
			return outcome, err // Its judge says so.
		case outcomeOf(err) == model.Unknown:
			outcome = model.Unknown
		}
		to.address = d.anyServer()
		seeded.Sleep(ctx, rand.N(200*time.Millisecond))
	}
	return outcome, cmp.Or(err, ctx.Err())
}

// outcomeOf says what the error of one attempt tells its caller, by docs/reference/errors.md.
func outcomeOf(err error) model.Outcome {
	switch reason := reasonOf(err); {
	case err == nil || reason == protocol.ResponseTooLong:
		return model.Answered
	case reason == "" || reason == protocol.OutcomeUnknown:
		return model.Unknown
	}
	return model.Refused
}

func reasonOf(err error) string {
	if failure, is := errors.AsType[*httpError](err); is {
		return failure.Reason
	}
	if failure, is := errors.AsType[*client.Error](err); is {
		return failure.Reason
	}
	reason, _ := errorinfo.Reason(err)
	return reason
}
