package service

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

// This file is the one place where a request is admitted or refused. A request states its [demand], the host gathers
// the [conditions], and [refusalOf] decides. A new reason to refuse is a field and a case here.

// A demand is what a request needs of the host.
type demand struct {
	machine hosting.Kind // empty: any
	invalid error        // why the request can't be served in any state

	command  []byte // that it proposes; nil: none
	write    write  // that the command encodes; nil: it opens a session, or there is none
	bytes    int    // by about how much the write can make the store grow, or the length for a custom machine
	restores bool   // it is a put of a restore key by key
}

// conditions are the state of a host at the moment of a request.
type conditions struct {
	machine      hosting.Kind
	limits       limits
	awaitsVoters bool  // the cluster has begun with one voter, and too few have joined it
	keyRestore   error // why a restore key by key keeps the request out
	closing      bool  // the last snapshot of a custom machine would lack another command

	pending       int64 // bytes of other commands whose outcome is not known yet
	stored, quota int64 // bytes; a quota of 0 is none

	// These cost a lookup, and are known only if the host is closing, or [demand.mayExceedQuota].
	grows     bool  // the write stores a new or a longer value
	notLeader error // names the leader, unless this server leads
	reserved  bool  // the write acquires a lock that has a place in the [quotaReserve]
}

var errTooMuchPending = refuse(protocol.Busy, fmt.Sprintf("commands of more than %d bytes are pending", pendingBytesMax))

// refusalOf returns why a request is refused, or nil. Faults of the request itself come first, so that a client does not
// wait in vain.
func refusalOf(d *demand, c *conditions) error {
	if err := checkMachine(d.machine, c.machine); err != nil {
		return err
	}
	switch {
	case d.invalid != nil:
		return d.invalid
	case d.machine == hosting.Custom && d.bytes > c.limits.command():
		return d.tooLong(c.limits.command())
	case c.awaitsVoters && d.write != nil:
		return awaitingVoters()
	case c.keyRestore != nil:
		return c.keyRestore
	case d.command == nil:
		return nil
	case d.mayExceedQuota(c) && c.grows && !c.reserved:
		// Only the leader's quota counts, and only before it proposes. So members with different ones apply the same log.
		return cmp.Or(c.notLeader, quotaRefusal(d, c))
	case c.closing:
		return cmp.Or(c.notLeader, clientError(&server.Error{Err: server.ErrClosed}))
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
	return refuse(protocol.ValueTooLong, fmt.Sprintf("a %s has at most %d bytes, not %d", what, limit, d.bytes))
}

func quotaRefusal(d *demand, c *conditions) error {
	if c.stored+int64(d.bytes) <= c.quota {
		return refuse(protocol.Busy, "with the commands that are pending, the store may exceed its quota")
	}
	return refuse(protocol.QuotaExceeded, fmt.Sprintf("the store holds %d bytes, and its quota is %d: "+
		"raise the servers' setting quota-bytes, or delete keys unless a restore is in progress "+
		"('driftless kv del --prefix PREFIX' deletes many)", c.stored, c.quota))
}

// checkMachine returns an error if a server does not run the kind of machine that is wanted.
func checkMachine(wanted, own hosting.Kind) error {
	switch {
	case wanted == "" || wanted == own:
		return nil
	case own == hosting.Store:
		return refuse(protocol.WrongMachine, "this server runs the key-value store, not a program's own state machine")
	}
	return refuse(protocol.WrongMachine, "this server runs a program's own state machine, not the key-value store")
}

// awaitingVoters returns the error of a server with [Config.Members] that is not ready yet. Unlike NO_CLUSTER it passes, so
// clients try again.
func awaitingVoters() error {
	return refuse(protocol.NoLeader, "this server is joining its cluster, or waits for other members to join")
}

// admit returns why a request is refused now, or nil. An admitted command is pending until the caller calls
// removePending. The caller has called [host.cluster].
func (h *host) admit(d *demand) error {
	// The command is counted first, so that Close either sees it or has it refused.
	own := int64(len(d.command))
	pending := h.pendingBytes.Add(own) - own
	c := conditions{
		machine: h.kind(), awaitsVoters: h.awaitsVoters.Load(), closing: h.closing.Load(),
		pending: pending, limits: h.limits, keyRestore: h.checkKeyRestore(d), stored: h.machine.storedBytes(), quota: h.quotaBytes(),
	}
	c.grows = d.write != nil && d.mayExceedQuota(&c) && growsStore(d.write, h.machine.view())
	if c.grows || c.closing && d.command != nil {
		status, err := h.server.Status(context.Background())
		if c.notLeader = clientError(err); err == nil && status.Role != raft.Leader {
			c.notLeader = notLeaderError(&status)
		}
	}
	if c.grows && c.notLeader == nil && d.invalid == nil {
		c.reserved = h.store().reserve.take(d.write, h.machine.view(), time.Now())
	}
	err := refusalOf(d, &c)
	if err != nil {
		h.removePending(d.command)
	} else {
		h.noteRelease(d.write)
	}
	return err
}

func (h *host) removePending(command []byte) { h.pendingBytes.Add(-int64(len(command))) }

// awaitAdmission is admit for a caller that can wait, and that passes a refusal on to its client.
func (h *host) awaitAdmission(ctx context.Context, d demand) error {
	err := h.admitWhenCurrent(ctx, d)
	h.recorder.noteAdmission(err)
	return err
}

// admitWhenCurrent may ask twice, because a server that lags behind may not know yet that a restore has ended.
func (h *host) admitWhenCurrent(ctx context.Context, d demand) error {
	_, noCluster := h.cluster(ctx)
	d.invalid = cmp.Or(d.invalid, noCluster)
	err := h.admit(&d)
	if err == nil {
		return nil
	}
	if reason, _ := errorinfo.Reason(err); reason != protocol.Restoring {
		return err
	}
	if err := h.readMachine(ctx, api.Freshness_LINEARIZABLE, 0, func() {}); err != nil {
		return err
	}
	return h.admit(&d)
}
