package requests

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/operations"
)

// This file is the one place where a request is admitted or refused. A request states its [demand], the handler gathers
// the [conditions], and [refusalOf] decides. A new reason to refuse is a field and a case here.

// A demand is what a request needs of the handler.
type demand struct {
	machine hosting.Kind // empty: any
	invalid error        // why the request can't be served in any state

	command     []byte           // that it proposes; nil: none
	write       operations.Write // that the command encodes; nil: it opens a session, or there is none
	bytes       int              // by about how much the write can make the store grow, or the length for a custom machine
	ignoresHold bool             // it comes from the owner of the [Hold]
}

// conditions are the state of a handler at the moment of a request.
type conditions struct {
	machine      hosting.Kind
	limits       Limits
	awaitsVoters bool  // the cluster has begun with one voter, and too few have joined it
	held         error // why a [Hold] keeps the request out
	closing      bool  // the last snapshot of a custom machine would lack another command

	pending       int64 // bytes of other commands whose outcome is not known yet
	stored, quota int64 // bytes; a quota of 0 is none

	// These cost a lookup, and are known only if the handler is closing, or [demand.mayExceedQuota].
	grows     bool  // the write stores a new or a longer value
	notLeader error // names the leader, unless this server leads
	reserved  bool  // the write acquires a lock that has a place in the store's reserve
}

var errTooMuchPending = apierror.New(protocol.Busy, fmt.Sprintf("commands of more than %d bytes are pending",
	pendingBytesMax))

// refusalOf returns why a request is refused, or nil. Faults of the request itself come first, so that a client does not
// wait in vain.
func refusalOf(d *demand, c *conditions) error {
	if err := CheckMachine(d.machine, c.machine); err != nil {
		return err
	}
	switch {
	case d.invalid != nil:
		return d.invalid
	case d.machine == hosting.Custom && d.bytes > c.limits.Command():
		return d.tooLong(c.limits.Command())
	case c.awaitsVoters && d.write != nil:
		return awaitingVoters()
	case c.held != nil:
		return c.held
	case d.command == nil:
		return nil
	case d.mayExceedQuota(c) && c.grows && !c.reserved:
		// Only the leader's quota counts, and only before it proposes. So members with different ones apply the same log.
		return cmp.Or(c.notLeader, quotaRefusal(d, c))
	case c.closing:
		return cmp.Or(c.notLeader, apierror.Of(&server.Error{Err: server.ErrClosed}))
	case c.pending+int64(len(d.command)) > pendingBytesMax:
		return errTooMuchPending
	}
	return nil
}

func (d *demand) mayExceedQuota(c *conditions) bool {
	return c.quota > 0 && c.stored+c.pending+int64(d.bytes) > c.quota
}

func (d *demand) tooLong(limit int) error {
	what := "command"
	if d.write == nil {
		what = "question"
	}
	return apierror.New(protocol.ValueTooLong, fmt.Sprintf("a %s has at most %d bytes, not %d", what, limit, d.bytes))
}

func quotaRefusal(d *demand, c *conditions) error {
	if c.stored+int64(d.bytes) <= c.quota {
		return apierror.New(protocol.Busy, "with the commands that are pending, the store may exceed its quota")
	}
	return apierror.New(protocol.QuotaExceeded, fmt.Sprintf("the store holds %d bytes, and its quota is %d: "+
		"raise the servers' setting quota-bytes, or delete keys unless a restore is in progress "+
		"('driftless kv del --prefix PREFIX' deletes many)", c.stored, c.quota))
}

// CheckMachine returns an error if a server does not run the kind of machine that is wanted.
func CheckMachine(wanted, own hosting.Kind) error {
	switch {
	case wanted == "" || wanted == own:
		return nil
	case own == hosting.Store:
		return apierror.New(protocol.WrongMachine, "this server runs the key-value store, not a program's own state machine")
	}
	return apierror.New(protocol.WrongMachine, "this server runs a program's own state machine, not the key-value store")
}

// awaitingVoters returns the error of a server with service.Config.Members that is not ready yet. Unlike NO_CLUSTER it
// passes, so clients try again.
func awaitingVoters() error {
	return apierror.New(protocol.NoLeader, "this server is joining its cluster, or waits for other members to join")
}

// admit returns why a request is refused now, or nil. An admitted command is pending until the caller calls
// removePending.
func (h *Handler) admit(d *demand) error {
	// The command is counted first, so that Close either sees it or has it refused.
	own := int64(len(d.command))
	pending := h.pendingBytes.Add(own) - own
	c := conditions{
		machine: h.Kind(), awaitsVoters: h.awaitsVoters.Load(), closing: h.closing.Load(),
		pending: pending, limits: h.limits, held: h.checkHold(d),
	}
	isWriteOfKeys := h.keys != nil && d.write != nil
	if isWriteOfKeys {
		c.stored, c.quota = h.keys.Usage()
		c.grows = d.mayExceedQuota(&c) && h.keys.Grows(d.write)
	}
	if c.grows || c.closing && d.command != nil {
		status, err := h.server.Status(context.Background())
		c.notLeader = apierror.Of(err)
		if err == nil && status.Role != raft.Leader {
			c.notLeader = apierror.NotLeader(&status)
		}
	}
	if c.grows && c.notLeader == nil && d.invalid == nil {
		c.reserved = h.keys.Reserve(d.write)
	}
	err := refusalOf(d, &c)
	if err != nil {
		h.removePending(d.command)
	} else if isWriteOfKeys {
		h.keys.Admitted(d.write)
	}
	return err
}

func (h *Handler) removePending(command []byte) {
	left := h.pendingBytes.Add(-int64(len(command)))
	if probe.Enabled {
		probe.Invariant(left >= 0, "only an admitted command is removed from the pending bytes, and only once")
	}
}

// SetAwaitsVoters has writes refused while too few voters have joined a new cluster.
func (h *Handler) SetAwaitsVoters(awaits bool) { h.awaitsVoters.Store(awaits) }

// AwaitsVoters reports what [Handler.SetAwaitsVoters] has set.
func (h *Handler) AwaitsVoters() bool { return h.awaitsVoters.Load() }

// RefuseCommands has all further commands refused, so that a last snapshot can hold all others.
func (h *Handler) RefuseCommands() { h.closing.Store(true) }

// AdmitCall admits a request that proposes no command. An empty kind stands for any machine. If the caller has found the
// request invalid, it passes the reason, so that all refusals have one order.
func (h *Handler) AdmitCall(ctx context.Context, machine hosting.Kind, invalid error) error {
	return h.awaitAdmission(ctx, demand{machine: machine, invalid: invalid})
}

// awaitAdmission is admit for a caller that can wait, and that passes a refusal on to its client.
func (h *Handler) awaitAdmission(ctx context.Context, d demand) error {
	err := h.admitWhenCurrent(ctx, d)
	h.noteAdmission(err)
	return err
}

// noteAdmission takes the result of [refusalOf] that a client gets. A request may be checked several times before that.
func (h *Handler) noteAdmission(err error) {
	if err == nil {
		return
	}
	switch reason, _ := errorinfo.Reason(err); {
	case reason == protocol.QuotaExceeded:
		h.causes.Note(recording.FullQuota)
	case reason == protocol.Restoring:
		h.causes.Note(recording.Restoring)
	case reason == protocol.Stopped: // The leader of a custom machine saves its state before it hands over.
		h.causes.Note(recording.Transferring)
	case errors.Is(err, errTooMuchPending):
		h.causes.Note(recording.Overload)
	}
}
