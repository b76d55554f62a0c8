// Package clientprocess uses the client library from another process. Its source is compiled with the library of the
// previous release too, so it may use only what that release has.
package clientprocess

import (
	"context"
	"errors"
	"io"
	"iter"
	"net/rpc"
	"net/rpc/jsonrpc"
	"time"

	"github.com/driftless-raft/driftless/client"
)

// These types are aliases because package rpc refuses named types that are not exported.
type (
	// A request asks the other process for one call of the library.
	request = struct {
		Call     string // put, delete, swap, get, range or watch
		Key      string // For a range, this is the key after which the page begins.
		Value    []byte
		Revision uint64 // A swap expects this revision.
		Mode     int    // the index of a read's consistency in readModes
		Timeout  time.Duration
	}
	// A response is what the library has returned.
	response = struct {
		Done     bool // Done means found or swapped.
		Revision uint64
		Event    client.Event // A get uses only the event's item.
		Page     client.Page
		Failure  *client.Error
	}
)

var readModes = []client.Freshness{client.Linearizable, client.Lease, client.Stale(0)}

// Serve executes the requests of a [Store] until its input ends. The process must then exit, which ends the watch.
func Serve(c *client.Client, in io.Reader, out io.Writer) error {
	l := &library{client: c}
	l.nextEvent, _ = iter.Pull2(c.Watch(context.Background(), "", 0))
	server := rpc.NewServer()
	if err := server.RegisterName("Library", l); err != nil {
		return err
	}
	// ServeCodec would wait for a pending watch, so the end of the input is noticed here.
	requests, forward := io.Pipe()
	go server.ServeCodec(jsonrpc.NewServerCodec(pipes{requests, out}))
	_, err := io.Copy(forward, in)
	return errors.Join(err, forward.Close())
}

// pipes makes a connection of two pipes.
type pipes struct {
	io.ReadCloser
	io.Writer
}

// A library serves calls of the client library, and one watch of all keys.
type library struct {
	client    *client.Client
	nextEvent func() (client.Event, error, bool) // A [Store] asks for one event at a time.
}

// Execute makes one call. Each call of a watch returns its next event.
func (l *library) Execute(r *request, a *response) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), r.Timeout)
	defer cancel()
	switch r.Call {
	case "put":
		a.Revision, err = l.client.Put(ctx, r.Key, r.Value)
	case "delete":
		a.Done, a.Revision, err = l.client.Delete(ctx, r.Key)
	case "swap":
		a.Done, a.Revision, err = l.client.CompareAndSwap(ctx, r.Key, r.Revision, r.Value)
	case "get":
		a.Event.Item, a.Done, err = l.client.Get(ctx, r.Key, readModes[r.Mode])
	case "range":
		a.Page, err = l.client.Range(ctx, client.Range{After: r.Key, Freshness: readModes[r.Mode]})
	case "watch":
		a.Event, err, _ = l.nextEvent()
	}
	if known, is := errors.AsType[*client.Error](err); is {
		a.Failure = &client.Error{Reason: known.Reason, Message: known.Error(), Unknown: known.Unknown}
		return nil
	}
	return err
}
