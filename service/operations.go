package service

import (
	"context"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// An operation is described once, as a type like those here. Unary calls and the pipeline take its checks, command,
// answer and span name from there, and add sessions, limits and forwarding. A new one touches:
//
//  1. api/driftless.proto: its messages, its method, and its fields in Question and Answer.
//  2. statemachine/kv, if it needs a new command. No member may propose that before all can apply it.
//  3. service/operations.go: its type, its unary method, and a case in operationOf.
//  4. service/accessneeds.go: the rights that it needs.
//  5. client/keyvalue.go: its method. Retries, sessions and spans are shared.
//
// HTTP and the command line only convert arguments and results. To offer the operation there, add a handler that calls
// the unary method to service/httpkeys.go, with its route in http.go, and a command that calls the client to
// cmd/driftless/internal/keys/commands.go.

// An operation is a request: a [write], a [read], a query of a custom machine, or the opening of a session. Each type
// wraps a pointer to its request and nothing else, so that it fits into an interface without an allocation.
type operation interface {
	// method returns the name of the gRPC method, which also names the operation's spans.
	method() string
}

// A write is an operation that is replicated as one command.
type write interface {
	operation
	GetSession() *api.Session
	// check returns an error if the request is invalid, or else about how many bytes its command has.
	check() (bytes int, err error)
	appendCommand(header []byte) ([]byte, error)
	// answer converts the machine's response to the command.
	answer(response []byte) (*api.Answer, error)
}

// A read is an operation that is answered from a view of the store.
type read interface {
	operation
	GetFreshness() api.Freshness
	GetStalenessMaxMs() uint32
	// check returns an error if the request is invalid.
	check() error
	answer(view kv.View, cluster uint64) *api.Answer
}

// operationOf returns the operation of a pipelined request.
func operationOf(q *api.Question) operation {
	switch r := q.GetRequest().(type) {
	case *api.Question_Put:
		return putOperation{r.Put}
	case *api.Question_Delete:
		return deleteOperation{r.Delete}
	case *api.Question_CompareAndSwap:
		return swapOperation{r.CompareAndSwap}
	case *api.Question_Get:
		return getOperation{r.Get}
	case *api.Question_Range:
		return rangeOperation{r.Range}
	case *api.Question_OpenSession:
		return openSessionOperation{r.OpenSession}
	case *api.Question_Transact:
		return transactOperation{r.Transact}
	case *api.Question_Renew:
		return renewOperation{r.Renew}
	case *api.Question_Apply:
		return applyOperation{r.Apply}
	case *api.Question_Query:
		return queryOperation{r.Query}
	}
	return unknownOperation{}
}

// Put implements [api.KeyValueServer].
func (h *host) Put(ctx context.Context, r *api.PutRequest) (*api.PutResponse, error) {
	answer, err := h.write(ctx, putOperation{r})
	return answer.GetPut(), err
}

type putOperation struct{ *api.PutRequest }

func (putOperation) method() string { return api.KeyValue_Put_FullMethodName }

func (o putOperation) check() (int, error) {
	return bytesToReserve(o.GetKey(), o.GetValue()), checkWrittenKey(o.GetKey())
}

func (o putOperation) appendCommand(header []byte) ([]byte, error) {
	return kv.AppendPut(header, o.GetKey(), o.GetValue())
}

func (putOperation) answer(response []byte) (*api.Answer, error) {
	_, revision, err := outcomeOf(response)
	return &api.Answer{Response: &api.Answer_Put{Put: &api.PutResponse{Revision: revision}}}, err
}

// Delete implements [api.KeyValueServer].
func (h *host) Delete(ctx context.Context, r *api.DeleteRequest) (*api.DeleteResponse, error) {
	answer, err := h.write(ctx, deleteOperation{r})
	return answer.GetDelete(), err
}

type deleteOperation struct{ *api.DeleteRequest }

func (deleteOperation) method() string { return api.KeyValue_Delete_FullMethodName }

func (o deleteOperation) check() (int, error) {
	return bytesToReserve(o.GetKey(), nil), checkWrittenKey(o.GetKey())
}

func (o deleteOperation) appendCommand(header []byte) ([]byte, error) {
	command, err := kv.Delete(o.GetKey())
	return append(header, command...), err
}

func (deleteOperation) answer(response []byte) (*api.Answer, error) {
	found, revision, err := outcomeOf(response)
	return &api.Answer{Response: &api.Answer_Delete{Delete: &api.DeleteResponse{Found: found, Revision: revision}}}, err
}

// CompareAndSwap implements [api.KeyValueServer].
func (h *host) CompareAndSwap(ctx context.Context, r *api.CompareAndSwapRequest) (*api.CompareAndSwapResponse, error) {
	answer, err := h.write(ctx, swapOperation{r})
	return answer.GetCompareAndSwap(), err
}

type swapOperation struct{ *api.CompareAndSwapRequest }

func (swapOperation) method() string { return api.KeyValue_CompareAndSwap_FullMethodName }

func (o swapOperation) check() (int, error) {
	return bytesToReserve(o.GetKey(), o.GetValue()), checkWrittenKey(o.GetKey())
}

func (o swapOperation) appendCommand(header []byte) ([]byte, error) {
	return kv.AppendCompareAndSwap(header, o.GetKey(), o.GetExpected(), o.GetValue())
}

func (swapOperation) answer(response []byte) (*api.Answer, error) {
	swapped, revision, err := outcomeOf(response)
	return &api.Answer{Response: &api.Answer_CompareAndSwap{CompareAndSwap: &api.CompareAndSwapResponse{Swapped: swapped, Revision: revision}}}, err
}

// Get implements [api.KeyValueServer].
func (h *host) Get(ctx context.Context, r *api.GetRequest) (*api.GetResponse, error) {
	answer, err := h.read(ctx, getOperation{r})
	return answer.GetGet(), err
}

type getOperation struct{ *api.GetRequest }

func (getOperation) method() string { return api.KeyValue_Get_FullMethodName }

func (o getOperation) check() error { return checkKey(o.GetKey()) }

func (o getOperation) answer(view kv.View, _ uint64) *api.Answer {
	response := &api.GetResponse{}
	if item, found := view.Get(o.GetKey()); found {
		response.Found, response.Item = true, storedItem(view, &item)
	}
	return &api.Answer{Response: &api.Answer_Get{Get: response}}
}

// Range implements [api.KeyValueServer].
func (h *host) Range(ctx context.Context, r *api.RangeRequest) (*api.RangeResponse, error) {
	answer, err := h.read(ctx, rangeOperation{r})
	return answer.GetRange(), err
}

type rangeOperation struct{ *api.RangeRequest }

func (rangeOperation) method() string { return api.KeyValue_Range_FullMethodName }

func (o rangeOperation) check() error {
	if o.GetPrefix() != "" && (o.GetFrom() != "" || o.GetTo() != "") {
		return refuse(protocol.BadRequest, "a range has either a prefix or bounds, not both")
	}
	return nil
}

// bounds returns the first key, and the first that is left out or nothing.
func (o rangeOperation) bounds() (from, to string) {
	from, to = o.GetFrom(), o.GetTo()
	if o.GetPrefix() != "" {
		from, to = o.GetPrefix(), kv.PrefixEnd(o.GetPrefix())
	}
	if o.GetAfter() != "" {
		from = max(from, o.GetAfter()+"\x00")
	}
	return from, to
}

func (o rangeOperation) answer(view kv.View, cluster uint64) *api.Answer {
	limit := int(o.GetLimit())
	if limit == 0 {
		limit = pageItems
	}
	page := &api.RangeResponse{Revision: view.Revision(), Cluster: cluster}
	bytes := 0
	for item := range view.Range(o.bounds()) {
		if len(page.Items) == limit || bytes > pageBytes {
			page.More = true
			break
		}
		if o.GetKeysOnly() {
			item.Value = nil
		}
		page.Items = append(page.Items, storedItem(view, &item))
		bytes += len(item.Key) + len(item.Value) + 16
	}
	return &api.Answer{Response: &api.Answer_Range{Range: page}}
}

// An openSessionOperation is a command for the table of sessions, not for the store: see [host.OpenSession].
type openSessionOperation struct{ *api.OpenSessionRequest }

func (openSessionOperation) method() string { return api.KeyValue_OpenSession_FullMethodName }

// An unknownOperation is an empty request, or one of a newer release.
type unknownOperation struct{}

func (unknownOperation) method() string { return "/?" }
