package main

import (
	"context"
	"fmt"
	"os"
	"syscall"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/sim"
	"github.com/driftless-raft/driftless/storage/wal"
	"github.com/driftless-raft/driftless/trace"
	"github.com/driftless-raft/driftless/typed"
)

func init() {
	additions = append(additions, (*writer).chosenState, (*writer).accessRules, (*writer).silenceTape)
}

// chosenState makes three initial members of a typed state machine. They start with 40, record whose initial state
// counts, and then add 2.
func (w *writer) chosenState() {
	ctx, members := context.Background(), []string{clientsAt(1), clientsAt(2), clientsAt(3)}
	var services []*service.Service
	for i, address := range members {
		s, err := service.New(&service.Config{Address: address, Machine: typed.New(&sum{Total: 40}), Server: server.Config{
			Directory: w.path("chosen", fmt.Sprint(i+1)), Address: peersAt(i + 1), StableResponses: true,
			Storage: wal.Options{SegmentBytes: 4 << 20}, JournalBytes: -1,
		}})
		check(err)
		services = append(services, s)
	}
	w.run("context add chosen " + clientsAt(1))
	w.run(fmt.Sprintf("cluster bootstrap 1=%s 2=%s 3=%s", clientsAt(1), clientsAt(2), clientsAt(3)))
	c, err := client.New(&client.Config{Servers: members})
	check(err)
	_, err = typed.Apply[int](ctx, c, 2)
	check(err)
	check(c.Close())
	for _, s := range services {
		check(s.Close(ctx))
	}
	w.describe("chosen/1")
	check(os.Rename(w.path("chosen/1.json"), w.path("chosen.json")))
}

// accessRules leaves the directory of a server that has run with access rules.
func (w *writer) accessRules() {
	certificates, rules := w.path("..", "certificates"), w.path("..", "access.txt")
	w.run("certificates --dir " + certificates + " --server 127.0.0.1")
	check(os.WriteFile(rules, []byte("shop write shop/\n"), 0o600))
	own := certificates + "/servers/127.0.0.1/"
	process := w.command("serve", "--directory", w.path("rules"), "--address", clientsAt(1), "--peer-address", peersAt(1),
		"--ca", own+"ca.pem", "--certificate", own+"server.pem", "--operators", "driftless-server", "--access", rules,
		"--log-level", "error")
	check(process.Start())
	defer end(process, syscall.SIGKILL)
	until("the directory is marked", func() bool {
		_, err := os.Stat(w.path("rules", "had-access-rules"))
		return err == nil
	})
}

// silenceTape makes a tape with the option HintAtSilence.
func (w *writer) silenceTape() {
	options := sim.Expand(3, 3)
	options.HintAtSilence = true
	session := sim.Play(3, options, func(*trace.Event) {})
	for session.Events() < 800 {
		session.Wait()
	}
	writeTape(w.path("silence.tape"), session.Tape())
}
