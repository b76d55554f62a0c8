package service

import (
	"fmt"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A list of several pages keeps its view of the store, and with it the values that have been overwritten since.
const (
	listsMax     = 64
	listLifetime = 10 * time.Minute
)

// List implements [api.CoordinationServer].
func (h *host) List(r *api.RangeRequest, stream grpc.ServerStreamingServer[api.RangeResponse]) error {
	view, err := h.viewFor(stream.Context(), rangeOperation{r})
	if err == nil {
		err = h.list(view, r, stream.Send)
	}
	return err
}

// list sends all pages of a range. After an error, a send may still be in progress.
func (h *host) list(view kv.View, r *api.RangeRequest, send func(*api.RangeResponse) error) error {
	next := rangeOperation{proto.CloneOf(r)}
	page := next.answer(view, h.clusterID.Load()).GetRange()
	if page.GetMore() {
		defer h.lists.Add(-1)
		if h.lists.Add(1) > listsMax {
			h.recorder.note(recording.TooManyClients)
			return refuse(protocol.Busy, fmt.Sprintf("this server is sending %d long lists", listsMax))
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
		return err
	case <-h.ended:
		return clientError(&server.Error{Err: server.ErrClosed})
	case <-time.After(listLifetime):
		return refuse(protocol.TooSlow, fmt.Sprintf("a list must be read within %v", listLifetime))
	}
}
