package clientprocess

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/client"
)

// Serve executes the requests of a [Store] in another process, until its input
// ends.
func Serve(c *client.Client, in io.Reader, out io.Writer) error {
	ctx, cancel := context.WithCancel(context.Background())
	var tasks sync.WaitGroup
	defer tasks.Wait()
	defer cancel()
	var mutex sync.Mutex
	to := json.NewEncoder(out)
	reply := func(a *answer) {
		mutex.Lock()
		defer mutex.Unlock()
		_ = to.Encode(a) // If nothing reads the answers, the requests end too.
	}
	for from := json.NewDecoder(bufio.NewReader(in)); ; {
		r := &request{}
		err := from.Decode(r)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		tasks.Go(func() {
			if r.Call == "watch" {
				watch(ctx, c, r, reply)
				return
			}
			ctx, cancel := context.WithTimeout(ctx, time.Duration(r.TimeoutMs)*time.Millisecond)
			defer cancel()
			reply(execute(ctx, c, r))
		})
	}
}

// execute makes one call.
func execute(ctx context.Context, c *client.Client, r *request) *answer {
	a := &answer{Number: r.Number, Done: true}
	var err error
	switch r.Call {
	case "put":
		a.Revision, err = c.Put(ctx, r.Key, r.Value)
	case "delete":
		a.Done, a.Revision, err = c.Delete(ctx, r.Key)
	case "swap":
		a.Done, a.Revision, err = c.CompareAndSwap(ctx, r.Key, r.Revision, r.Value)
	case "get":
		var item client.Item
		item, a.Done, err = c.Get(ctx, r.Key, freshness[r.Freshness])
		a.Items = []client.Item{item}
	case "range":
		var page client.Page
		page, err = c.Range(ctx, client.Range{After: r.Key, Freshness: freshness[r.Freshness]})
		a.Items, a.Revision, a.More = page.Items, page.Revision, page.More
	default:
		err = errors.New("there is no call " + r.Call)
	}
	a.Failure = failureOf(err)
	return a
}

// watch answers with each event.
func watch(ctx context.Context, c *client.Client, r *request, reply func(*answer)) {
	for event, err := range c.Watch(ctx, r.Key, r.Revision) {
		reply(&answer{Number: r.Number, Items: []client.Item{event.Item}, Done: event.Deleted, Failure: failureOf(err)})
	}
}
