package service

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/server"
)

// A list of several pages keeps its view of the store, and with it the values that have been overwritten since.
const (
	listsMax     = 64
	listLifetime = 10 * time.Minute
)

// List implements [api.CoordinationServer].
func (h *host) List(r *api.RangeRequest, stream grpc.ServerStreamingServer[api.RangeResponse]) error {
	_, err := h.list(stream.Context(), r, stream.Send)
	return err
}

// list sends all pages of a range, and returns their revision. After an error, a send may still be in progress.
func (h *host) list(ctx context.Context, r *api.RangeRequest, send func(*api.RangeResponse) error) (uint64, error) {
	next := rangeOperation{proto.CloneOf(r)}
	view, err := h.viewFor(ctx, next)
	if err != nil {
		return 0, err
	}
	page := next.answer(view, h.clusterID.Load()).GetRange()
	if page.GetMore() {
		defer h.lists.Add(-1)
		if h.lists.Add(1) > listsMax {
			return 0, refuse(protocol.Busy, fmt.Sprintf("this server is sending %d long lists", listsMax))
		}
	}
	sent := make(chan error, 1)
	go func() { // It ends with the stream.
		err := send(page)
		for err == nil && page.GetMore() {
			next.After = page.GetItems()[len(page.GetItems())-1].GetKey()
			page = next.answer(view, page.GetCluster()).GetRange()
			err = send(page)
		}
		sent <- err
	}()
	select {
	case err := <-sent:
		return view.Revision(), err
	case <-h.ended:
		return 0, clientError(&server.Error{Err: server.ErrClosed})
	case <-time.After(listLifetime):
		return 0, refuse(protocol.TooSlow, fmt.Sprintf("a list must be read within %v", listLifetime))
	}
}
