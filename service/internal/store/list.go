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

// These constants limit the lists that have several pages. Such a list holds on to its view of the store until the
// client has read all pages, and so keeps values in memory that have since been overwritten.
const (
	// listsMax is how many such lists a server sends at any pace. It sends a quarter more to clients that read each page
	// within spareListPatience, so that stalled clients can't keep out all others. Ending a stalled list instead might
	// let no list finish, if many clients share a slow link.
	listsMax          = 64
	spareListPatience = 3 * time.Second
	// listLifetime is how long a client may take to read a list.
	listLifetime = 10 * time.Minute
)

// List implements [api.CoordinationServer]. It streams all pages of a range, as of one revision.
func (s *Store) List(r *api.RangeRequest, stream grpc.ServerStreamingServer[api.RangeResponse]) error {
	view, err := s.requests.ViewFor(stream.Context(), operations.Range{RangeRequest: r})
	if err == nil {
		err = s.SendPages(view, r, stream.Send)
	}
	return err
}

// SendPages passes each page of a range in a view to send, and returns when the last page is sent. It fails with BUSY
// if the server is sending too many long lists, with TOO_SLOW if the client takes too long, with STOPPED if the server
// ends, or with the error of send.
//
// send is called in another goroutine. After TOO_SLOW or STOPPED, that goroutine goes on until send fails, so the
// caller must end its stream.
func (s *Store) SendPages(view kv.View, r *api.RangeRequest, send func(*api.RangeResponse) error) error {
	next := operations.Range{RangeRequest: proto.CloneOf(r)}
	page := next.Answer(view, s.cluster()).GetRange()
	pageTimer := time.NewTimer(spareListPatience)
	// stalled is nil unless the list is beyond listsMax.
	var stalled <-chan time.Time
	if page.GetMore() {
		defer s.lists.Add(-1)
		switch lists := s.lists.Add(1); {
		case lists > listsMax+listsMax/4:
			s.causes.Note(recording.TooManyClients)
			return apierror.New(protocol.Busy, fmt.Sprintf("this server is sending %d long lists", lists-1))
		case lists > listsMax:
			stalled = pageTimer.C
		}
	}
	sent := make(chan error, 1)
	// If SendPages returns early, this goroutine ends with the stream, which makes send fail.
	go func() {
		err := send(page)
		for err == nil && page.GetMore() {
			pageTimer.Reset(spareListPatience)
			next.After = page.GetItems()[len(page.GetItems())-1].GetKey()
			page = next.Answer(view, page.GetCluster()).GetRange()
			err = send(page)
		}
		sent <- err
	}()
	for expired := time.After(listLifetime); ; {
		select {
		case err := <-sent:
			return err
		case <-s.requests.Ended():
			return apierror.Of(&server.Error{Err: server.ErrClosed})
		case <-expired:
			return apierror.New(protocol.TooSlow, fmt.Sprintf("a list must be read within %v", listLifetime))
		case <-stalled:
			if s.lists.Load() > listsMax {
				return apierror.New(protocol.TooSlow, fmt.Sprintf("this server is sending more than %d long lists, "+
					"so each page must be read within %v: list the keys into a file", listsMax, spareListPatience))
			}
			stalled = nil // Other lists have ended, and left their place to this one.
		}
	}
}
