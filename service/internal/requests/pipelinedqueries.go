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

// firstReportAfter is well before a client takes silence for a failure.
const firstReportAfter = 20 * time.Millisecond

// startQuery answers a query in a goroutine, which ends with the stream or when the program returns.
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
		defer cancel() // The client may have used the number again.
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

// reportRunning tells the client of a query until that ends.
func (p *pipeline) reportRunning(ctx context.Context, number uint64) {
	for ctx.Err() == nil {
		p.mutex.Lock()
		if !slices.Contains(p.running, number) { // The client may have stopped reading.
			p.running = append(p.running, number)
		}
		p.mutex.Unlock()
		p.wakeSender()
		environment.Sleep(ctx, protocol.RunningInterval)
	}
}

// cancelQueries keeps waiting queries from the program, and ends the contexts of running ones.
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
