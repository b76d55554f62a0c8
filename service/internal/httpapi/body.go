package httpapi

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/budget"
	"github.com/driftless-raft/driftless/service/internal/port"
)

// The operating system buffers a body until it is read, and that memory counts towards the limit of a container.
const (
	// waiterBytes is how much of the budget's size allows one request to wait for it.
	waiterBytes = 256 << 10
	// discardingMax is how many refused bodies are read at a time, because reading makes their buffers grow.
	discardingMax = 64
)

// chargeBody charges the body of a request to the budget, before it is read. It returns the charge, which the caller
// must release. A request that does not fit waits for up to half of its time, and then gets BUSY.
func (g *Gateway) chargeBody(ctx context.Context, w http.ResponseWriter, r *http.Request) (int64, error) {
	lengthMax := int64(max(protocol.ValueBytesMax, g.requests.Limits().Command()))
	cost := budget.Cost(int(min(bodyLength(w, r), lengthMax)), 0)
	if g.budget.Charge(cost) || g.awaitBudget(ctx, cost) {
		return cost, nil
	}
	g.causes.Note(recording.Overload)
	if port.DismissUploader(ctx) || !g.discardBody(ctx, w, r, lengthMax+1) {
		w.Header().Set("Connection", "close") // Otherwise net/http would wait for the body before it responds.
	}
	return 0, budget.ErrExhausted
}

// discardBody reads the body of a refused request, and reports whether it has done so in time. Most clients read no response
// until they have sent their body, and would otherwise see only a broken connection.
func (g *Gateway) discardBody(ctx context.Context, w http.ResponseWriter, r *http.Request, limit int64) bool {
	select {
	case g.discarding <- struct{}{}:
		defer func() { <-g.discarding }()
	case <-ctx.Done():
		return false
	}
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(gatewayTimeout))
	_, err := io.Copy(io.Discard, io.LimitReader(r.Body, limit))
	return err == nil
}

// awaitBudget reports whether a cost could be charged in time.
func (g *Gateway) awaitBudget(ctx context.Context, cost int64) bool {
	defer g.budgetWaiters.Add(-1)
	if g.budgetWaiters.Add(1) > g.budget.Limit()/waiterBytes {
		return false
	}
	for end := time.Now().Add(gatewayTimeout / 2); time.Now().Before(end) && environment.Sleep(ctx, apierror.ShortRetryDelay); {
		if g.budget.Charge(cost) {
			return true
		}
	}
	return false
}

// bodyLength returns how long the body of a request can be. If the client does not say, the beginning of the body is read
// ahead, so that a short request counts as short.
func bodyLength(w http.ResponseWriter, r *http.Request) int64 {
	const shortBytes = 4 << 10
	if r.ContentLength >= 0 || r.Body == nil || r.Method == http.MethodGet {
		return max(r.ContentLength, 0)
	}
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(gatewayTimeout))
	ahead := bufio.NewReaderSize(r.Body, shortBytes)
	r.Body = io.NopCloser(ahead)
	if beginning, err := ahead.Peek(shortBytes); errors.Is(err, io.EOF) {
		return int64(len(beginning))
	}
	return protocol.CommandLimitMax
}

// bodyOf reads the body of a request, such as a value, a command or a query, of up to limit bytes. It refuses a partial
// body, which would be mistaken for the whole.
func bodyOf(w http.ResponseWriter, r *http.Request, limit int) ([]byte, error) {
	// RFC 9110, section 14.5, asks a server that does not support partial PUT to refuse this header with status 400.
	if r.Header.Get("Content-Range") != "" {
		return nil, apierror.New(protocol.BadRequest, "Content-Range is not supported: send the whole value")
	}
	return readBody(w, r, limit)
}

// readBody reads a body of up to limit bytes. For a longer body, it fails with VALUE_TOO_LONG. It also fails if a
// handler in front of the gateway has consumed the body, which would otherwise be taken for an empty value.
func readBody(w http.ResponseWriter, r *http.Request, limit int) ([]byte, error) {
	// The read needs its own deadline, because the end of a context does not interrupt it.
	controller := http.NewResponseController(w)
	_ = controller.SetReadDeadline(time.Now().Add(gatewayTimeout))
	buffer := bytes.NewBuffer(make([]byte, 0, min(max(r.ContentLength, 0), int64(limit))+bytes.MinRead))
	_, err := buffer.ReadFrom(http.MaxBytesReader(w, cmp.Or[io.ReadCloser](r.Body, http.NoBody), int64(limit)))
	body := buffer.Bytes()
	// Once the body is complete, net/http reads on to notice a client that leaves. If that read timed out, it would
	// cancel all later requests on the connection. After an error the deadline stays, because net/http then waits for
	// the rest of the body.
	if err == nil {
		_ = controller.SetReadDeadline(time.Time{})
	}
	switch {
	case err == nil && (r.ContentLength > 0 && r.ContentLength != int64(len(body)) || len(body) == 0 && len(r.PostForm) > 0):
		return nil, apierror.New(protocol.Internal,
			"nothing was done: a handler in front of Service.Handler has read the body, as FormValue does, and must put it back")
	case err == nil:
		return body, nil
	case len(body) >= limit:
		return nil, apierror.New(protocol.ValueTooLong,
			fmt.Sprintf("the body is longer than %d bytes: split it over several keys or commands", limit))
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, apierror.New(protocol.TimedOut, fmt.Sprintf("nothing was done: the body has not arrived within %v", gatewayTimeout))
	}
	return nil, apierror.New(protocol.BadRequest, err.Error())
}
