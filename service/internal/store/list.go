package store

import (
	"fmt"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/operations"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A list of several pages keeps its view of the store, and with it the values that have been overwritten since.
const (
	listsMax     = 64
	listLifetime = 10 * time.Minute
)

// List implements [api.CoordinationServer].
func (s *Store) List(r *api.RangeRequest, stream grpc.ServerStreamingServer[api.RangeResponse]) error {
	view, err := s.requests.ViewFor(stream.Context(), operations.Range{RangeRequest: r})
	if err == nil {
		err = s.SendPages(view, r, stream.Send)
	}
	return err
}

// SendPages sends all pages of a range. After an error, a send may still be in progress.
func (s *Store) SendPages(view kv.View, r *api.RangeRequest, send func(*api.RangeResponse) error) error {
	next := operations.Range{RangeRequest: proto.CloneOf(r)}
	page := next.Answer(view, s.cluster()).GetRange()
	if page.GetMore() {
		defer s.lists.Add(-1)
		if s.lists.Add(1) > listsMax {
			s.causes.Note(recording.TooManyClients)
			return apierror.New(protocol.Busy, fmt.Sprintf("this server is sending %d long lists", listsMax))
		}
	}
	sent := make(chan error, 1)
	go func() { // It ends with the stream.
		err := send(page)
		for err == nil && page.GetMore() {
			next.After = page.GetItems()[len(page.GetItems())-1].GetKey()
			page = next.Answer(view, page.GetCluster()).GetRange()
			err = send(page)
		}
		sent <- err
	}()
	select {
	case err := <-sent:
		return err
	case <-s.requests.Ended():
		return apierror.Of(&server.Error{Err: server.ErrClosed})
	case <-time.After(listLifetime):
		return apierror.New(protocol.TooSlow, fmt.Sprintf("a list must be read within %v", listLifetime))
	}
}
