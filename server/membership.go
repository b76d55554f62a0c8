package server

import (
	"cmp"
	"context"
	"errors"
	"math"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// Bootstrap makes an empty server an initial member of a new cluster. It is called once for each member of the
// configuration, with the same random cluster number and random incarnations. It is refused with [raft.NotEmpty] where a
// server belongs to a cluster already.
//
// Never call it at every start. A server that has lost its disk is empty too, and bootstrapped again it can make the
// cluster lose acknowledged commands. It must call [Server.Join].
func (s *Server) Bootstrap(ctx context.Context, identity *raft.Identity, initial *raft.Configuration) error {
	return s.setIdentity(ctx, identity, func(m *mainLoop) *Error {
		return errorOfRefusal(m.driver.Bootstrap(m.log, identity, initial))
	})
}

// Locate tells this server alone the addresses of a member. It is for initial members, which have no other way to find
// each other if Config.Peers does not say. The address is durable when Locate returns.
func (s *Server) Locate(ctx context.Context, id raft.ID, address, clientAddress string) error {
	var failure error
	err := s.inLoop(ctx, func(m *mainLoop) { // a call that is refused must not write the file
		at := peers.Addresses{Peer: address, Client: clientAddress}
		failure = m.transport.addresses.initialMembers.add(id, at)
		if failure == nil {
			m.transport.setAddresses(id, at)
		}
	})
	if failure != nil {
		return &Error{Err: failure}
	}
	return err
}

// Join makes an empty server a new member, which takes part once the cluster has added it, by [Server.AddVoter] at the
// leader. A server that has lost its disk joins again, with another incarnation.
func (s *Server) Join(ctx context.Context, identity *raft.Identity) error {
	return s.setIdentity(ctx, identity, func(m *mainLoop) *Error { return errorOfRefusal(m.driver.Join(m.log, identity)) })
}

func errorOfRefusal(r raft.Refusal) *Error {
	if r.Code == raft.OK {
		return nil
	}
	return &Error{Code: r.Code}
}

func (s *Server) setIdentity(ctx context.Context, identity *raft.Identity, begin func(*mainLoop) *Error) error {
	var refusal error
	err := s.inLoop(ctx, func(m *mainLoop) {
		if m.running { // a driver that runs must not be asked
			refusal = &Error{Code: raft.NotEmpty}
			return
		}
		if err := cmp.Or(m.lostFiles.checkNotMoved(), m.history.CheckIdentity(*identity)); err != nil {
			refusal = &Error{Err: err}
			return
		}
		refusal = m.directory.Write(datadir.Owner, []byte(m.applier.Kind()))
		if refusal != nil {
			return
		}
		if refused := begin(m); refused != nil {
			refusal = refused
			return
		}
		m.dropStaged()
		m.flushAll(nil) // the identity must be durable before the caller relies on it
		if err := m.start(true); err != nil {
			failure := &Error{Unknown: true, Err: err} // the next start may find the identity
			if refused, is := errors.AsType[*Error](err); is {
				failure.Code, failure.Err = refused.Code, m.log.Cause()
			}
			refusal = failure
		}
	})
	if err != nil {
		return err
	}
	return refusal
}

// ClusterID implements [hosting.Server].
func (s ownedServer) ClusterID() uint64 {
	if identity := s.loop.acceptor.Identity.Load(); identity != nil {
		return identity.Cluster
	}
	return 0
}

// Change asks the leader to change the members: see [raft.Driver.Change]. It returns when the change has begun;
// [Server.Status] shows its progress. A vote for a learner whose program is too old is refused with [ErrNotUpgraded].
//
// The configuration replaces the present one, and so undoes any change since the caller has read that: make one at a time.
func (s *Server) Change(ctx context.Context, c *raft.Configuration) error {
	return ownedServer{s}.Change(ctx, c, math.MaxUint64)
}

// Change implements [hosting.Server].
func (s ownedServer) Change(ctx context.Context, c *raft.Configuration, seen raft.Index) error {
	var tooOld error
	err := s.askCore(ctx, func(m *mainLoop) raft.Code {
		if _, index := m.driver.Node().Configuration(); index > seen {
			return raft.ChangePending
		}
		tooOld = m.metadata.checkNewVoters(c)
		if tooOld != nil {
			return raft.OK
		}
		_, refusal := m.driver.Change(c)
		return refusal.Code
	})
	if err != nil {
		return err
	}
	return tooOld
}

// Transfer transfers leadership to a voter. The zero Member cancels a transfer. It returns when the transfer has begun.
func (s *Server) Transfer(ctx context.Context, to raft.Member) error {
	return s.askCore(ctx, func(m *mainLoop) raft.Code { return m.driver.Transfer(to).Code })
}

// askCore calls a function of the core, and returns its refusal as an error.
func (s *Server) askCore(ctx context.Context, do func(*mainLoop) raft.Code) error {
	var refused *Error
	err := s.inLoop(ctx, func(m *mainLoop) {
		code := raft.EmptyStore
		if m.running {
			code = do(m)
		}
		if code != raft.OK {
			refused = m.transport.refusal(code)
		}
	})
	if err != nil || refused == nil {
		return err
	}
	return refused
}

// Compact takes a snapshot of everything that is applied and cuts the log there. A leader with room keeps the entries
// that an answering peer still needs. It returns when the snapshot has begun: only [Status.Snapshot] shows that it has
// succeeded. Acknowledged commands may not be applied here before a [raft.Linearizable] read.
// It is refused with [raft.SnapshotPending] while an earlier one is being taken, with [raft.NoRoom] if there was no space
// for a snapshot lately, and with the machine's reason if that has just failed to save one.
func (s *Server) Compact(ctx context.Context) error {
	var refusal error
	action := &loopCall{waitingCaller: newCaller(), usesMachine: true, run: func(m *mainLoop) {
		if !m.running {
			refusal = &Error{Code: raft.EmptyStore}
			return
		}
		refusal = m.snapshot.compact()
	}}
	if err := s.wait(ctx, event{action: action}, &action.waitingCaller, false); err != nil {
		return err
	}
	return refusal
}

// Introduce tells the cluster the addresses of a member before it is added, since members must reach it before it can
// tell them itself. Only the leader can.
func (s *Server) Introduce(ctx context.Context, id raft.ID, address, clientAddress string) error {
	if max(len(address), len(clientAddress)) > peers.MaxAddressBytes {
		return &Error{Code: raft.TooLarge, Err: errAddressTooLong}
	}
	r := newRequest()
	r.command = applier.EncodeAddress(id, peers.Addresses{Peer: address, Client: clientAddress})
	return s.submit(ctx, r)
}
