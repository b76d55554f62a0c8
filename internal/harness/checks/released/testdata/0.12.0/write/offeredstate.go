package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/sim"
	"github.com/driftless-raft/driftless/storage/wal"
	"github.com/driftless-raft/driftless/trace"
	"github.com/driftless-raft/driftless/typed"
)

func init() {
	additions = append(additions, (*writer).offeredState, (*writer).shorterTimeoutsTape)
}

// offeredState makes three initial members of a typed state machine, which then add 2. Servers 1 and 2 start with 40,
// so the one that does not lead records that it holds the chosen state. Server 3 starts with 41, and stores an offer.
func (w *writer) offeredState() {
	ctx, members := context.Background(), []string{clientsAt(1), clientsAt(2), clientsAt(3)}
	var services []*service.Service
	for i, total := range []int{40, 40, 41} {
		config := server.Config{
			Directory: w.path("..", "offering", fmt.Sprint(i+1)), Address: peersAt(i + 1), StableResponses: true,
			Storage: wal.Options{SegmentBytes: 4 << 20}, JournalBytes: -1,
		}
		if total == 41 {
			config.ElectionTimeout = 10 * time.Second // This server must not lead.
		}
		s, err := service.New(&service.Config{Address: members[i], Machine: typed.New(&sum{Total: total}), Server: config})
		check(err)
		services = append(services, s)
	}
	w.run("context add offered " + clientsAt(1))
	w.run(fmt.Sprintf("cluster bootstrap 1=%s 2=%s 3=%s", clientsAt(1), clientsAt(2), clientsAt(3)))
	c, err := client.New(&client.Config{Servers: members})
	check(err)
	_, err = typed.Apply[int](ctx, c, 2)
	check(err)
	check(c.Close())
	for _, s := range services {
		check(s.Barrier(ctx))
	}
	// Close takes a snapshot, which would replace the offer, so the idle servers' directories are copied first.
	time.Sleep(time.Second)
	check(os.CopyFS(w.path("offered"), os.DirFS(w.path("..", "offering"))))
	for _, s := range services {
		check(s.Close(ctx))
	}
}

// shorterTimeoutsTape makes a tape with the option ShorterTimeouts.
func (w *writer) shorterTimeoutsTape() {
	options := sim.Expand(3, 3)
	options.ShorterTimeouts = 1
	session := sim.Play(3, options, func(*trace.Event) {})
	for session.Events() < 800 {
		session.Wait()
	}
	writeTape(w.path("shorter-timeouts.tape"), session.Tape())
}
