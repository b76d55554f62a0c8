package requests

import (
	"context"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
)

// Queries in a pipeline
//
// A query of a custom state machine may run for a long time, and it shares its stream with other requests. That causes
// two problems. The client can't cancel the query by ending the stream, so it sends the query's number instead. And the
// client would take a long silence for a failure and send the query to another server, which would then be occupied
// too. So, on request, the server keeps reporting that the query is running. The reports begin only when the
// application has the query, so that a client can still leave a server at which its query is merely waiting.

// firstReportAfter is how long a query runs before it is first reported as running. That is well before a client takes
// silence for a failure.
const firstReportAfter = 20 * time.Millisecond

// startQuery serves a query in a new goroutine. A query that is still waiting ends when it is cancelled or the stream
// ends. Once the application has the query, the goroutine ends when the application returns.
func (p *pipeline) startQuery(ctx context.Context, r *pipelinedRequest, question *api.Question) {
	ctx, cancel := context.WithCancel(ctx)
	p.mutex.Lock()
	p.cancels[r.number] = cancel
	p.mutex.Unlock()
	stopReports := func() bool { return false }
	r.begins = func() {
		if question.GetReportRunning() {
			stopReports = time.AfterFunc(firstReportAfter, func() { p.reportRunning(ctx, r.number) }).Stop
		}
	}
	go func() {
		// cancelQueries below may not find this query's cancel function, because the client may have reused the number.
		defer cancel()
		select {
		case p.queries <- struct{}{}:
			r.hasPlace, r.answer = true, p.serveUnbatched(ctx, r, question.GetTraceparent())
		case <-ctx.Done():
			r.answer = apierror.Answer(apierror.Of(&server.Error{Err: ctx.Err()}))
		}
		stopReports()
		p.cancelQueries([]uint64{r.number})
		p.finish(r)
	}()
}

// reportRunning tells the client once per [protocol.RunningInterval] that a query is still running, until the query's
// context ends.
func (p *pipeline) reportRunning(ctx context.Context, number uint64) {
	for ctx.Err() == nil {
		p.mutex.Lock()
		// If the client has stopped reading, the previous report is still queued, and reports must not pile up.
		if !slices.Contains(p.running, number) {
			p.running = append(p.running, number)
		}
		p.mutex.Unlock()
		p.wakeSender()
		environment.Sleep(ctx, protocol.RunningInterval)
	}
}

// cancelQueries cancels the contexts of the queries with the given numbers, so that a query that is still waiting does
// not reach the application. It ignores unknown numbers.
func (p *pipeline) cancelQueries(numbers []uint64) {
	for _, number := range numbers {
		p.mutex.Lock()
		cancel := p.cancels[number]
		delete(p.cancels, number)
		p.mutex.Unlock()
		if cancel != nil {
			cancel()
		}
	}
}
