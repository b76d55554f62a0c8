package clientprocess

import (
	"context"
	"errors"
	"io"

	"github.com/driftless-raft/driftless/api"
)

// onLeader calls the leader's Cluster service and prints the result.
func (r *recorder) onLeader(name string, do func(context.Context, api.ClusterClient) (any, error)) {
	var result any
	err := r.client.Cluster(r.ctx, func(c api.ClusterClient) (err error) {
		result, err = do(r.ctx, c)
		return err
	})
	r.note(name, result, err)
}

// members has an empty server join, vote and leave again.
func (r *recorder) members(spare string) {
	connection, err := r.client.At(spare)
	r.note("at the spare server", nil, err)
	empty := api.NewClusterClient(connection)
	own, err := empty.Status(r.ctx, &api.StatusRequest{})
	r.note("status of the spare server", own, err)
	joined, err := empty.Join(r.ctx, &api.JoinRequest{Through: r.leader(), Id: 9, Learner: true})
	r.note("join", joined, err)
	r.onLeader("promote", func(ctx context.Context, c api.ClusterClient) (any, error) {
		return c.Promote(ctx, &api.PromoteRequest{Id: 9})
	})
	r.onLeader("add again", func(ctx context.Context, c api.ClusterClient) (any, error) {
		return c.Add(ctx, &api.AddRequest{Id: 9, Incarnation: joined.GetIncarnation(), Voter: true, Address: own.GetAddress(), ClientAddress: spare})
	})
	r.onLeader("remove", func(ctx context.Context, c api.ClusterClient) (any, error) {
		return c.Remove(ctx, &api.RemoveRequest{Id: 9})
	})
	r.onLeader("remove an unknown member", func(ctx context.Context, c api.ClusterClient) (any, error) {
		return c.Remove(ctx, &api.RemoveRequest{Id: 99})
	})
	r.onLeader("bootstrap again", func(ctx context.Context, c api.ClusterClient) (any, error) {
		return c.Bootstrap(ctx, &api.BootstrapRequest{Cluster: 1, Id: 1, Members: []*api.Member{{Id: 1, Incarnation: 1}}})
	})
}

// sessions sends commands twice, as a program does that talks to the services itself.
func (r *recorder) sessions() {
	connection, err := r.client.At(r.leader())
	r.note("at the leader", nil, err)
	store := api.NewKeyValueClient(connection)
	session, err := store.OpenSession(r.ctx, &api.OpenSessionRequest{})
	r.note("open a session", session.GetId() != 0, err)
	before := uint64(0)
	for _, name := range []string{"put in a session", "put the same again"} {
		put, err := store.Put(r.ctx, &api.PutRequest{Key: "calls/session", Value: []byte("1"), Session: &api.Session{Id: session.GetId(), Sequence: 1}})
		r.note(name, before == 0 || put.GetRevision() == before, err)
		before = put.GetRevision()
	}
	swapped, err := store.CompareAndSwap(r.ctx, &api.CompareAndSwapRequest{Key: "calls/session", Expected: before, Session: &api.Session{Id: session.GetId(), Sequence: 2}})
	r.note("swap in a session", swapped.GetSwapped(), err)
	deleted, err := store.Delete(r.ctx, &api.DeleteRequest{Key: "calls/session", Session: &api.Session{Id: session.GetId(), Sequence: 3}})
	r.note("delete in a session", deleted.GetFound(), err)
	_, err = store.Put(r.ctx, &api.PutRequest{Key: "calls/session", Session: &api.Session{Id: session.GetId(), Sequence: 1}})
	r.note("put what is overtaken", nil, err)
	_, err = store.Put(r.ctx, &api.PutRequest{Key: "calls/session", Session: &api.Session{Id: 1 << 60, Sequence: 1}})
	r.note("put without a session", nil, err)
	page, err := store.Range(r.ctx, &api.RangeRequest{From: "calls/a", To: "calls/e", KeysOnly: true})
	r.note("range from and to", page.GetItems(), err)
}

// leader returns the leader's client address.
func (r *recorder) leader() string {
	at := ""
	_ = r.client.Cluster(r.ctx, func(c api.ClusterClient) error {
		s, err := c.Status(r.ctx, &api.StatusRequest{})
		for _, m := range s.GetMembers() {
			if m.GetId() == s.GetLeader() {
				at = m.GetClientAddress()
			}
		}
		return err
	})
	return at
}

// backups takes a snapshot and a backup, and restores the backup where it came from.
func (r *recorder) backups() {
	r.onLeader("snapshot", func(ctx context.Context, c api.ClusterClient) (any, error) {
		taken, err := c.Snapshot(ctx, &api.SnapshotRequest{})
		return taken.GetIndex() > 0, err
	})
	var pieces [][]byte
	r.onLeader("backup", func(ctx context.Context, c api.ClusterClient) (any, error) {
		stream, err := c.Backup(ctx, &api.BackupRequest{})
		for err == nil {
			var response *api.BackupResponse
			if response, err = stream.Recv(); err == nil {
				pieces = append(pieces, response.GetPiece())
			}
		}
		if errors.Is(err, io.EOF) {
			err = nil
		}
		return len(pieces) > 0, err
	})
	r.onLeader("restore", func(ctx context.Context, c api.ClusterClient) (any, error) {
		stream, err := c.Restore(ctx)
		for _, piece := range pieces {
			if err == nil {
				err = stream.Send(&api.RestoreRequest{Piece: piece})
			}
		}
		if err != nil {
			return nil, err
		}
		return stream.CloseAndRecv()
	})
	r.onLeader("restore what is no backup", func(ctx context.Context, c api.ClusterClient) (any, error) {
		stream, err := c.Restore(ctx)
		if err == nil {
			err = stream.Send(&api.RestoreRequest{Piece: []byte("none")})
		}
		if err != nil {
			return nil, err
		}
		return stream.CloseAndRecv()
	})
}
