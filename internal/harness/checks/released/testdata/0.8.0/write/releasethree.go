package main

import (
	"context"
	"fmt"
	"io"
	"syscall"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/wal"
)

func init() {
	additions = append(additions, (*writer).expiring, (*writer).incident, (*writer).database)
}

// expiring makes a server with a key that expires in its snapshot, and another and a transaction in its log.
func (w *writer) expiring() {
	process := w.serve(1, "expiring")
	w.run("context add expiring " + clientsAt(1))
	w.run("cluster bootstrap 1=" + clientsAt(1))
	w.run("kv put a 1 --ttl 24h")
	w.run("cluster snapshot")
	w.run("kv put b 2 --ttl 1h")
	w.run("kv renew a")
	w.run("kv transact --if a=1 --put c=3 --put d=4")
	w.run("cluster backup " + w.path("expiring.backup"))
	end(process, syscall.SIGKILL)
}

// incident saves the recordings of a cluster whose leader, server 1, has crashed and was started again.
func (w *writer) incident() {
	serve := func(id int) func() {
		process := w.command("serve", "--directory", w.path("..", fmt.Sprint("incident", id)),
			"--address", clientsAt(id), "--peer-address", peersAt(id), "--log-level", "error")
		check(process.Start())
		return func() { end(process, syscall.SIGKILL) }
	}
	crash := serve(1)
	defer serve(2)()
	defer serve(3)()
	w.run("context add incident " + clientsAt(1) + " " + clientsAt(2))
	w.run(fmt.Sprintf("cluster bootstrap 1=%s 2=%s 3=%s", clientsAt(1), clientsAt(2), clientsAt(3)))
	w.run("cluster transfer 1")
	w.run("kv put a 1")
	crash()
	w.run("kv put a 2")
	defer serve(1)()
	until("server 1 is back", func() bool { return w.command("cluster", "transfer", "1").Run() == nil })
	w.run("explain --cluster --save " + w.path("incident.tar") + " --output " + w.path("..", "incident.html"))
}

// A counter counts its commands. Its exported fields are its database.
type counter struct {
	Committed int
	Records   map[string][]byte
	open      int
}

func (c *counter) Apply(raft.Index, []byte) []byte {
	c.open++
	return fmt.Append(nil, c.Committed+c.open)
}

func (c *counter) Query([]byte) []byte               { return fmt.Append(nil, c.Committed) }
func (c *counter) Record(key string) ([]byte, error) { return c.Records[key], nil }

func (c *counter) Commit(key string, record []byte) error {
	c.Records[key], c.Committed, c.open = record, c.Committed+c.open, 0
	return nil
}

func (c *counter) Snapshot() (func(io.Writer) error, func(), error) {
	state := c.Query(nil)
	return func(to io.Writer) error {
		_, err := to.Write(state)
		return err
	}, func() {}, nil
}

func (c *counter) Restore(from io.Reader) error {
	_, err := fmt.Fscan(from, &c.Committed)
	return err
}

// database makes the directory, the database and a backup of a machine that has counted to 3.
func (w *writer) database() {
	ctx, members, state := context.Background(), []string{clientsAt(1)}, &counter{Records: map[string][]byte{}}
	s, err := service.New(&service.Config{
		Address: members[0], Members: members, Machine: statemachine.Adapt(state),
		Server: server.Config{
			Directory: w.path("database"), Address: peersAt(1), Storage: wal.Options{SegmentBytes: 4 << 20}, JournalBytes: -1,
		},
	})
	check(err)
	c, err := client.New(&client.Config{Servers: members})
	check(err)
	w.run("context add database " + clientsAt(1))
	for count := 1; count <= 3; count++ {
		_, err = c.Apply(ctx, []byte("count"))
		check(err)
		if count == 2 {
			w.run("cluster snapshot")
		}
	}
	w.run("cluster backup " + w.path("database.backup"))
	check(c.Close())
	check(s.Close(ctx))
	save(w.path("database.json"), state)
}
