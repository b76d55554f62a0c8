package budget

import (
	"context"
	"runtime"
	"sync"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/failures"
	"github.com/driftless-raft/driftless/service/internal/port"
)

// A short request can have a long result, which stays in memory until its client has read it. Its size is known only
// once it has been looked up, but a read has no effect, so it can still be refused then.

const (
	// SharedValueBytesMin is the length from which a response shares a value with the store, instead of copying it.
	SharedValueBytesMin = 512
	// freeResultBytes is the cost up to which a result is not charged, because the limits on calls and connections allow
	// for it.
	freeResultBytes = 32 << 10
)

// resultCost returns the memory that the result of a read takes while it is sent.
func resultCost(result any) (cost int64) {
	switch r := result.(type) {
	case *api.RangeResponse:
		for _, item := range r.GetItems() {
			cost += int64(partBytes/2 + len(item.GetKey()) + min(len(item.GetValue()), SharedValueBytesMin))
		}
	case *api.QueryResponse:
		cost = 2 * int64(len(r.GetAnswer()))
	case *emptypb.Empty: // It carries a forwarded result.
		cost = 2 * int64(proto.Size(r))
	case *api.PipelineResponse:
		for _, answer := range r.GetAnswers() {
			if isLongRead(answer) {
				cost += resultCost(answer.GetRange()) + resultCost(answer.GetQuery())
			}
		}
	}
	return cost
}

func isLongRead(answer *api.Answer) bool { return answer.GetRange() != nil || answer.GetQuery() != nil }

// ChargeResult charges the result of a read, and returns the charge, which the caller must release once the result is
// sent. It returns [ErrExhausted] if the result does not fit. A result of any length fits into an empty budget.
// No result waits for the budget, because it would stay in memory meanwhile.
func (b *Budget) ChargeResult(result any) (int64, error) {
	cost := min(resultCost(result), b.limit/headroom/2)
	if cost <= freeResultBytes {
		return 0, nil
	}
	if !b.Charge(cost) {
		b.causes.Note(recording.Overload)
		return 0, ErrExhausted
	}
	return cost, nil
}

// isRead reports whether the first response of a method is the result of a read. Later pages of a list are not charged,
// because a refusal would waste the earlier pages, and the number of such lists is limited.
func isRead(method string) bool {
	switch method {
	case api.KeyValue_Get_FullMethodName, api.KeyValue_Range_FullMethodName, api.Coordination_List_FullMethodName,
		api.Machine_Query_FullMethodName:
		return true
	}
	return false
}

// chargeResult returns what to send for the result of a read: the result itself, or a [Result]. If the result does not
// fit, the error is [ErrExhausted], except that a pipeline's response carries that error in place of its long results.
func (g *GRPC) chargeResult(ctx context.Context, result any) (any, error) {
	charged, err := g.Budget.ChargeResult(result)
	if charged > 0 {
		release := sync.OnceFunc(func() { g.Budget.Release(charged) })
		// gRPC frees no buffers if their connection breaks, nor one that is sent just as its client cancels the call.
		held := &Result{Message: result, release: release, forget: port.AfterClose(ctx, release)}
		runtime.AddCleanup(held, func(release func()) { release() }, release)
		return held, nil
	}
	if err == nil {
		return result, nil
	}
	batch, is := result.(*api.PipelineResponse)
	if !is {
		return nil, err
	}
	for _, answer := range batch.GetAnswers() {
		if isLongRead(answer) {
			answer.Response = apierror.Answer(err).GetResponse()
			g.Failures.Count(failures.Answer{Err: err})
		}
	}
	return batch, nil
}

// A Result is a response that is charged until gRPC has written it. gRPC only queues a response when it is sent, and tells
// of the writing in no other way than by freeing its buffers. So the server's codec must encode the Message, and append
// the [Result.Marker].
type Result struct {
	Message any
	release func()
	forget  func() bool
}

// markerRoom is never written. It gives a marker the capacity from which gRPC returns a buffer to its pool.
var markerRoom [2 << 10]byte

// Marker returns an empty buffer, whose end releases the charge.
func (r *Result) Marker() mem.Buffer {
	r.Message = nil // It has been encoded.
	return mem.NewBuffer(new(markerRoom[:0]), markerPool{r})
}

// A markerPool learns when gRPC has freed a marker.
type markerPool struct{ *Result }

// Get implements [mem.BufferPool].
func (markerPool) Get(length int) *[]byte { return new(make([]byte, length)) }

// Put implements [mem.BufferPool].
func (p markerPool) Put(*[]byte) {
	p.forget()
	p.release()
}
