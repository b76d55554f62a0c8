package operations

import (
	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// An Operation is a request: a [Write], a [Read], a query of a custom machine, or the opening of a session. Each type
// wraps a pointer to its request and nothing else, so that it fits into an interface without an allocation.
type Operation interface {
	// Method returns the name of the gRPC method, which also names the operation's spans.
	Method() string
}

// A Write is an operation that is replicated as one command.
type Write interface {
	Operation
	GetSession() *api.Session
	// Check returns an error if the request is invalid, or else about how many bytes its command has.
	Check() (bytes int, err error)
	AppendCommand(header []byte) ([]byte, error)
	// Answer converts the machine's response to the command.
	Answer(response []byte) (*api.Answer, error)
}

// A Read is an operation that is answered from a view of the store.
type Read interface {
	Operation
	GetFreshness() api.Freshness
	GetStalenessMaxMs() uint32
	// Check returns an error if the request is invalid.
	Check() error
	Answer(view kv.View, cluster uint64) *api.Answer
}

// Of returns the operation of a pipelined request.
func Of(q *api.Question) Operation {
	switch r := q.GetRequest().(type) {
	case *api.Question_Put:
		return Put{r.Put}
	case *api.Question_Delete:
		return Delete{r.Delete}
	case *api.Question_CompareAndSwap:
		return Swap{r.CompareAndSwap}
	case *api.Question_Get:
		return Get{r.Get}
	case *api.Question_Range:
		return Range{r.Range}
	case *api.Question_OpenSession:
		return OpenSession{r.OpenSession}
	case *api.Question_Transact:
		return Transact{r.Transact}
	case *api.Question_Renew:
		return Renew{r.Renew}
	case *api.Question_Apply:
		return Apply{r.Apply}
	case *api.Question_Query:
		return Query{r.Query}
	}
	return unknown{}
}

// Put stores a value.
type Put struct{ *api.PutRequest }

// Method implements [Operation].
func (Put) Method() string { return api.KeyValue_Put_FullMethodName }

// Check implements [Write].
func (o Put) Check() (int, error) {
	return bytesToReserve(o.GetKey(), o.GetValue()), CheckWrittenKey(o.GetKey())
}

// AppendCommand implements [Write].
func (o Put) AppendCommand(header []byte) ([]byte, error) {
	return kv.AppendPut(header, o.GetKey(), o.GetValue())
}

// Answer implements [Write].
func (Put) Answer(response []byte) (*api.Answer, error) {
	_, revision, err := outcomeOf(response)
	return &api.Answer{Response: &api.Answer_Put{Put: &api.PutResponse{Revision: revision}}}, err
}

// Delete removes a key.
type Delete struct{ *api.DeleteRequest }

// Method implements [Operation].
func (Delete) Method() string { return api.KeyValue_Delete_FullMethodName }

// Check implements [Write].
func (o Delete) Check() (int, error) {
	return bytesToReserve(o.GetKey(), nil), CheckWrittenKey(o.GetKey())
}

// AppendCommand implements [Write].
func (o Delete) AppendCommand(header []byte) ([]byte, error) {
	command, err := kv.Delete(o.GetKey())
	return append(header, command...), err
}

// Answer implements [Write].
func (Delete) Answer(response []byte) (*api.Answer, error) {
	found, revision, err := outcomeOf(response)
	return &api.Answer{Response: &api.Answer_Delete{Delete: &api.DeleteResponse{Found: found, Revision: revision}}}, err
}

// Swap stores a value if its key has a revision.
type Swap struct{ *api.CompareAndSwapRequest }

// Method implements [Operation].
func (Swap) Method() string { return api.KeyValue_CompareAndSwap_FullMethodName }

// Check implements [Write].
func (o Swap) Check() (int, error) {
	return bytesToReserve(o.GetKey(), o.GetValue()), CheckWrittenKey(o.GetKey())
}

// AppendCommand implements [Write].
func (o Swap) AppendCommand(header []byte) ([]byte, error) {
	return kv.AppendCompareAndSwap(header, o.GetKey(), o.GetExpected(), o.GetValue())
}

// Answer implements [Write].
func (Swap) Answer(response []byte) (*api.Answer, error) {
	swapped, revision, err := outcomeOf(response)
	return &api.Answer{Response: &api.Answer_CompareAndSwap{
		CompareAndSwap: &api.CompareAndSwapResponse{Swapped: swapped, Revision: revision},
	}}, err
}

// Get reads one key.
type Get struct{ *api.GetRequest }

// Method implements [Operation].
func (Get) Method() string { return api.KeyValue_Get_FullMethodName }

// Check implements [Read].
func (o Get) Check() error { return checkKey(o.GetKey()) }

// Answer implements [Read].
func (o Get) Answer(view kv.View, _ uint64) *api.Answer {
	response := &api.GetResponse{}
	if item, found := view.Get(o.GetKey()); found {
		response.Found, response.Item = true, storedItem(view, &item)
	}
	return &api.Answer{Response: &api.Answer_Get{Get: response}}
}

// Range reads a page of keys.
type Range struct{ *api.RangeRequest }

// Method implements [Operation].
func (Range) Method() string { return api.KeyValue_Range_FullMethodName }

// Check implements [Read].
func (o Range) Check() error {
	if o.GetPrefix() != "" && (o.GetFrom() != "" || o.GetTo() != "") {
		return apierror.New(protocol.BadRequest, "a range has either a prefix or bounds, not both")
	}
	return nil
}

// Bounds returns the first key, and the first that is left out or nothing.
func (o Range) Bounds() (from, to string) {
	from, to = o.GetFrom(), o.GetTo()
	if o.GetPrefix() != "" {
		from, to = o.GetPrefix(), kv.PrefixEnd(o.GetPrefix())
	}
	if o.GetAfter() != "" {
		from = max(from, o.GetAfter()+"\x00")
	}
	return from, to
}

// Answer implements [Read].
func (o Range) Answer(view kv.View, cluster uint64) *api.Answer {
	limit := int(o.GetLimit())
	if limit == 0 {
		limit = pageItems
	}
	page := &api.RangeResponse{Revision: view.Revision(), Cluster: cluster}
	bytes := 0
	for item := range view.Range(o.Bounds()) {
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

// An OpenSession is a command for the table of sessions, not for the store: see requests.Handler.OpenSession.
type OpenSession struct{ *api.OpenSessionRequest }

// Method implements [Operation].
func (OpenSession) Method() string { return api.KeyValue_OpenSession_FullMethodName }

// An unknown is an empty request, or one of a newer release.
type unknown struct{}

// Method implements [Operation].
func (unknown) Method() string { return "/?" }
