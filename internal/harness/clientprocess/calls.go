package clientprocess

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
)

// A call is the printed result of one library call.
type call struct {
	Call    string `json:"call"`
	Result  any    `json:"result"`
	Reason  string `json:"reason,omitempty"` // Reason is set if the call failed.
	Code    string `json:"code,omitempty"`
	Unknown bool   `json:"unknown,omitempty"`
}

// A recorder makes calls and prints one result per line.
type recorder struct {
	ctx    context.Context
	client *client.Client
	to     *json.Encoder
}

func (r *recorder) note(name string, result any, err error) {
	c := call{Call: name, Result: result}
	var known *client.Error
	switch {
	case errors.As(err, &known):
		c.Reason, c.Unknown, c.Code = known.Reason, known.Unknown, known.GRPCStatus().Code().String()
	case err != nil:
		refused := status.Convert(err)
		c.Code = refused.Code().String()
		for _, detail := range refused.Details() {
			if info, is := detail.(*errdetails.ErrorInfo); is {
				c.Reason = info.GetReason()
			}
		}
	}
	_ = r.to.Encode(c) // The error is ignored, because it means that nothing reads the output.
}

// Calls makes every call that the library has, and prints what it returns, one a line. The first
// server of the cluster must have the id 1; the spare one must be empty.
func Calls(ctx context.Context, c *client.Client, servers []string, spare string, out io.Writer) {
	r := &recorder{client: c, to: json.NewEncoder(out)}
	for _, some := range []func(){
		r.changes, r.reads, r.watches, r.refusals, func() { r.servers(servers) }, r.sessions, func() { r.members(spare) }, r.backups,
	} {
		var cancel context.CancelFunc
		r.ctx, cancel = context.WithTimeout(ctx, 20*time.Second) // one group that hangs must not block the rest
		some()
		cancel()
	}
}

func (r *recorder) changes() {
	revision, err := r.client.Put(r.ctx, "calls/a", []byte("1"))
	r.note("put", revision, err)
	next, err := r.client.Put(r.ctx, "calls/a", nil)
	r.note("put again", next-revision, err)
	swapped, is, err := r.client.CompareAndSwap(r.ctx, "calls/a", revision, []byte("2"))
	r.note("swap in vain", []any{swapped, is - revision}, err)
	swapped, is, err = r.client.CompareAndSwap(r.ctx, "calls/a", next, []byte("2"))
	r.note("swap", []any{swapped, is - revision}, err)
	swapped, is, err = r.client.CompareAndSwap(r.ctx, "calls/b", 0, []byte{0xff, 0})
	r.note("swap with nothing", []any{swapped, is - revision}, err)
	for _, name := range []string{"delete", "delete in vain"} {
		found, at, err := r.client.Delete(r.ctx, "calls/b")
		r.note(name, []any{found, at != 0}, err)
	}
	for _, key := range []string{"calls/c", "calls/d", "calls/e"} {
		_, err := r.client.Put(r.ctx, key, []byte(key))
		r.note("put "+key, nil, err)
	}
}

func (r *recorder) reads() {
	kinds := map[string]client.Freshness{"linearizable": client.Linearizable, "lease": client.Lease, "stale": client.Stale(0), "bounded": client.Stale(time.Minute)}
	for _, name := range []string{"linearizable", "lease", "stale", "bounded"} {
		mayBeOld := name == "stale" || name == "bounded"
		item, found, err := r.client.Get(r.ctx, "calls/a", kinds[name])
		if mayBeOld {
			item = client.Item{}
		}
		r.note("get "+name, []any{item, found}, err)
		page, err := r.client.Range(r.ctx, client.Range{Prefix: "calls/", After: "calls/a", Limit: 2, KeysOnly: name == "lease", Freshness: kinds[name]})
		if mayBeOld {
			page = client.Page{}
		}
		r.note("range "+name, page, err)
	}
	_, found, err := r.client.Get(r.ctx, "calls/nothing", client.Freshness{})
	r.note("get nothing", found, err)
}

func (r *recorder) watches() {
	page, err := r.client.Range(r.ctx, client.Range{Limit: 1})
	r.note("range of all", page.More, err)
	for _, name := range []string{"delete", "put"} {
		if name == "put" {
			_, err = r.client.Put(r.ctx, "calls/watched", []byte(name))
		} else {
			_, _, err = r.client.Delete(r.ctx, "calls/c")
		}
		r.note(name+" what is watched", nil, err)
	}
	seen := 0
	for event, err := range r.client.Watch(r.ctx, "calls/", page.Revision) {
		r.note("event", event, err)
		if seen++; seen == 2 || err != nil {
			break
		}
	}
	within, cancel := context.WithTimeout(r.ctx, 50*time.Millisecond)
	defer cancel()
	for event, err := range r.client.Watch(within, "calls/", client.Now) {
		r.note("no event", event, err)
	}
}

func (r *recorder) refusals() {
	_, err := r.client.Put(r.ctx, strings.Repeat("k", 1025), nil)
	r.note("put with a long key", nil, err)
	_, err = r.client.Put(r.ctx, "", nil)
	r.note("put without a key", nil, err)
	_, err = r.client.Put(r.ctx, "calls/long", make([]byte, 1<<20+1))
	r.note("put of a long value", nil, err)
	ended, cancel := context.WithCancel(r.ctx)
	cancel()
	// A preempted caller may find both its response ready and its context ended, and then returns either.
	for range 5 {
		if _, _, err = r.client.Get(ended, "calls/a", client.Linearizable); err != nil {
			break
		}
	}
	r.note("get within an ended context", errors.Is(err, context.Canceled), err)
}

// servers makes the gRPC calls that the library does not wrap.
func (r *recorder) servers(addresses []string) {
	for _, address := range addresses {
		connection, err := r.client.At(address)
		r.note("at", connection != nil, err)
		status, err := api.NewClusterClient(connection).Status(r.ctx, &api.StatusRequest{})
		r.note("status", status, err)
		through, err := r.client.Member(address)
		r.note("member", through != nil, err)
		got, err := api.NewKeyValueClient(through).Get(r.ctx, &api.GetRequest{Key: "calls/a", Freshness: api.Freshness_STALE, StalenessMaxMs: 60_000})
		r.note("get from a member", got, err)
	}
	err := r.client.Cluster(r.ctx, func(c api.ClusterClient) error {
		transferred, err := c.Transfer(r.ctx, &api.TransferRequest{To: 1})
		r.note("transfer", transferred.GetLeader(), err)
		return err
	})
	r.note("cluster", nil, err)
}
