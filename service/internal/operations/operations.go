package operations

import (
	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// An Operation is a data request: a [Write], a [Read], a [Query] or an [OpenSession]. Each type wraps a pointer to its
// request and nothing else, so that it fits into an interface without an allocation.
type Operation interface {
	// Method returns the full name of the gRPC method, which also names the operation's spans.
	Method() string
}

// A Write is an operation that is replicated as one command.
type Write interface {
	Operation
	// GetSession returns the session that makes retries of the write idempotent, or nil.
	GetSession() *api.Session
	// Check returns an error if the request is invalid, and otherwise the approximate size of its command.
	Check() (bytes int, err error)
	// AppendCommand appends the encoded command to header, and returns the extended slice. It can fail even if Check
	// has passed, for example because a value is too long.
	AppendCommand(header []byte) ([]byte, error)
	// Answer converts the state machine's response to the command into the response for the client.
	Answer(response []byte) (*api.Answer, error)
}

// A Read is an operation that is served from a view of the key-value store, without a command in the log.
type Read interface {
	Operation
	// GetFreshness returns the read consistency that the client asks for.
	GetFreshness() api.Freshness
	// GetStalenessMaxMs returns the staleness bound of a stale read, in milliseconds.
	GetStalenessMaxMs() uint32
	// Check returns an error if the request is invalid.
	Check() error
	// Answer executes the read on a view. The cluster ID is for responses that name their cluster.
	Answer(view kv.View, cluster uint64) *api.Answer
}

// Of returns the operation of a pipelined request. It never returns nil: for a request that is empty or of an unknown
// kind, it returns an Operation that is neither a [Read] nor a [Write].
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

// Put is the [Write] that stores a value under a key.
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

// Delete is the [Write] that removes a key.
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

// Swap is the [Write] for compare-and-swap. It stores a value only if the key has the expected revision, where revision
// 0 means that the key must not exist.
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

// Get is the [Read] of one key.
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

// Range is the [Read] of one page of keys, which are selected by a prefix or by bounds.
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

// Bounds returns the keys that the request covers, as an interval that includes from and excludes to. An empty to means
// that there is no upper bound. If the request continues an earlier page, the interval begins after that page.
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

// OpenSession is the [Operation] that opens a session. It is not a [Write], because its command is for the table of
// sessions, and not for the state machine: see requests.Handler.OpenSession.
type OpenSession struct{ *api.OpenSessionRequest }

// Method implements [Operation].
func (OpenSession) Method() string { return api.KeyValue_OpenSession_FullMethodName }

// An unknown is the operation of an empty request, or of a request that only a newer release knows.
type unknown struct{}

// Method implements [Operation].
func (unknown) Method() string { return "/?" }
