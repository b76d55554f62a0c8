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
	"github.com/driftless-raft/driftless/tools/stacksim/internal/history"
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
}

// send is a route.
func (d *direct) send(ctx context.Context, r *request) (history.Outcome, error) {
	cluster, err := d.clusterFor(r)
	if err != nil {
		return history.Refused, err
	}
	to := destination{address: d.anyServer(), cluster: cluster}
	if r.writes() && rand.N(2) == 0 {
		return d.sendInSession(ctx, to, r)
	}
	err = d.transport.send(ctx, to, r)
	return outcomeOf(err), err
}

// sendInSession repeats a write at any server, while its earlier attempts may still be under way.
func (d *direct) sendInSession(ctx context.Context, to destination, r *request) (outcome history.Outcome, err error) {
	if d.session == 0 {
		if d.session, err = d.transport.openSession(ctx, to); err != nil {
			return history.Refused, err
		}
		d.sequence = rand.Uint64N(1 << 62)
	}
	d.sequence += 1 + rand.Uint64N(1000)
	to.session, outcome = &api.Session{Id: d.session, Sequence: d.sequence}, history.Refused
	for attempts := 4; attempts > 0 && ctx.Err() == nil; attempts-- {
		limited, cancel := context.WithTimeout(ctx, drawTimeout())
		err = d.transport.send(limited, to, r)
		cancel()
		switch {
		case err == nil:
			return history.Answered, nil
		case reasonOf(err) == protocol.SessionEnded:
			d.session = 0
			return outcome, err
		case outcomeOf(err) == history.Unknown:
			outcome = history.Unknown
		}
		to.address = d.anyServer()
		seeded.Sleep(ctx, rand.N(200*time.Millisecond))
	}
	return outcome, cmp.Or(err, ctx.Err())
}

// outcomeOf says what the error of one attempt tells its caller, by docs/reference/errors.md.
func outcomeOf(err error) history.Outcome {
	switch reason := reasonOf(err); {
	case err == nil:
		return history.Answered
	case reason == "" || reason == protocol.OutcomeUnknown:
		return history.Unknown
	}
	return history.Refused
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
