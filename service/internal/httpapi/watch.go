package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/kvjson"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/guard"
	"github.com/driftless-raft/driftless/service/internal/poll"
	"github.com/driftless-raft/driftless/service/internal/port"
)

// watch answers with a line of JSON for each change, until the client closes the connection. If it needs a leader
// to find the first revision, it waits for one until the context ends.
func (g *Gateway) watch(ctx context.Context, w http.ResponseWriter, r *http.Request, cluster uint64) error {
	query := r.URL.Query()
	request := &api.WatchRequest{Prefix: query.Get("prefix"), Exact: query.Has("exact"), Cluster: cluster}
	if request.GetExact() && request.GetPrefix() == "" {
		return apierror.New(protocol.BadKey, "the key to watch is empty: use ?prefix=KEY&exact")
	}
	permitted := guard.PermitOf(ctx)
	err := permitted.Allow(request)
	if err == nil {
		request.After, err = watchStart(r)
	}
	if err != nil {
		return err
	}
	var after uint64
	for waits := true; waits; {
		_, changed := g.forwarder.Leader()
		after, err = g.store.FirstRevision(ctx, request)
		reason, _ := errorinfo.Reason(err)
		waits = (reason == protocol.NoLeader || reason == protocol.LeaderChanged) &&
			poll.AwaitChange(ctx, changed, apierror.ShortRetryDelay)
	}
	if err != nil {
		return permitted.Outcome(withReason(err))
	}
	request.After = &after
	stream := jsonLinesTo(w, permitted, query.Has("progress"))
	err = g.store.SendChanges(r.Context(), request, stream.progress, stream.send)
	err = stream.end(err)
	if r.Context().Err() != nil && permitted.Outcome(nil) == nil { // The client has left.
		return nil
	}
	return cmp.Or(err, stream.lastLine)
}

// A progressLine says that all changes up to a revision were sent. Clients of 0.6.0 take every line for a change, so
// it is sent only on request.
type progressLine struct {
	Revision uint64 `json:"revision"`
	Progress bool   `json:"progress"`
}

// jsonLines writes a response with a line of JSON for each change.
type jsonLines struct {
	mutex      sync.Mutex
	encoder    *json.Encoder
	controller *http.ResponseController
	permit     *guard.Permit
	progress   bool // a response without changes is written as a progressLine
	begun      bool
	ended      bool
	lastLine   error // a lastLineError, if the response has ended with an error
}

// A lastLineError is an error that the client has been sent already.
type lastLineError struct{ error }

func (e lastLineError) Unwrap() error { return e.error }

func jsonLinesTo(w http.ResponseWriter, p *guard.Permit, progress bool) *jsonLines {
	w.Header().Set("X-Accel-Buffering", "no") // otherwise nginx holds the lines back
	return &jsonLines{encoder: json.NewEncoder(w), controller: http.NewResponseController(w), permit: p, progress: progress}
}

func (l *jsonLines) send(response *api.WatchResponse) error {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.ended {
		return http.ErrHandlerTimeout
	}
	if err := l.permit.Outcome(nil); err != nil {
		return err
	}
	l.begun = true
	for _, event := range response.GetEvents() {
		line := kvjson.ItemOf(event.GetItem(), !event.GetDeleted())
		line.Deleted, line.More = event.GetDeleted(), event.GetMore()
		if err := l.encoder.Encode(line); err != nil {
			return err
		}
	}
	if l.progress && len(response.GetEvents()) == 0 {
		if err := l.encoder.Encode(progressLine{response.GetRevision(), true}); err != nil {
			return err
		}
	}
	return l.controller.Flush()
}

// end waits until nothing is being sent, and writes the error as the last line. If nothing was sent before, it
// returns the error instead.
func (l *jsonLines) end(err error) error {
	_ = l.controller.SetWriteDeadline(time.Now().Add(port.CloseTimeout)) // the client may have stopped reading
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.ended = true
	err = l.permit.Outcome(withReason(err))
	if !l.begun || err == nil {
		return err
	}
	_, last := errorJSON(err)
	_ = l.encoder.Encode(last) // it fails only if the client is gone
	l.lastLine = lastLineError{err}
	return nil
}

// withReason gives the end of a watch's context its reason. Without one, it would be reported as a fault of the server.
func withReason(err error) error {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return apierror.Of(&server.Error{Err: err})
	}
	return err
}
