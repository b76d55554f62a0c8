package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"syscall"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/wal"
)

func init() {
	if os.Getenv("RELEASE") == "0.14.0" { // Later releases create no cluster without a snapshot.
		additions = append(additions, (*writer).unsavedState)
	}
}

// An unsavedText appends its commands to a text. Its snapshots fail once isFailing is set.
type unsavedText struct {
	text      string
	isFailing atomic.Bool
}

func (u *unsavedText) Apply(_ raft.Index, command []byte) []byte {
	u.text += string(command)
	return nil
}
func (u *unsavedText) Query([]byte) []byte     { return []byte(u.text) }
func (u *unsavedText) Restore(io.Reader) error { panic("there is no snapshot") }

func (u *unsavedText) Snapshot() (write func(io.Writer) error, release func(), err error) {
	if u.isFailing.Load() {
		return nil, nil, syscall.ENOSPC
	}
	text := u.text
	return func(to io.Writer) error { _, err := io.WriteString(to, text); return err }, nil, nil
}

// unsavedState makes three initial members that begin with the text "old", acknowledge the command " new", and have no
// snapshot.
func (w *writer) unsavedState() {
	ctx, members := context.Background(), []string{clientsAt(1), clientsAt(2), clientsAt(3)}
	var services []*service.Service
	for i, address := range members {
		machine := &unsavedText{text: "old"}
		s, err := service.New(&service.Config{Address: address, Machine: statemachine.Adapt(machine), Server: server.Config{
			Directory: w.path("unsaved", fmt.Sprint(i+1)), Address: peersAt(i + 1),
			Storage: wal.Options{SegmentBytes: 4 << 20}, JournalBytes: -1,
		}})
		check(err)
		machine.isFailing.Store(true)
		services = append(services, s)
	}
	w.run("context add unsaved " + clientsAt(1))
	w.run(fmt.Sprintf("cluster bootstrap 1=%s 2=%s 3=%s", clientsAt(1), clientsAt(2), clientsAt(3)))
	c, err := client.New(&client.Config{Servers: members})
	check(err)
	_, err = c.Apply(ctx, []byte(" new"))
	check(err)
	check(c.Close())
	for _, s := range services {
		check(s.Barrier(ctx))
	}
	for _, s := range services {
		check(s.Close(ctx))
	}
}
