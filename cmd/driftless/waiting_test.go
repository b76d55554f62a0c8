package main

import (
	"bufio"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/harness/slow"
)

func TestACommandThatTimesOutNamesTheCause(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	places, ends := u.servers(1, 2)
	u.mustRun("context add first " + address(places[0]))
	u.mustRun("cluster bootstrap " + strings.Join(places, " "))
	u.mustRun("kv put a 1")
	ends[1]()
	u.until("the last line names the cause", func() bool {
		code, _, said := u.run("kv get a --timeout 1s")
		return code == cli.ExitRefused && strings.HasSuffix(said, "no quorum: no response from server 2\n") &&
			!strings.Contains(said, "not the leader")
	})
}

// heldProxy accepts connections, and passes them on only once it is released.
func heldProxy(t *testing.T, to string) (address string, release func()) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	released := make(chan struct{})
	release = sync.OnceFunc(func() { close(released) })
	var tasks sync.WaitGroup
	t.Cleanup(func() { release(); listener.Close(); tasks.Wait() })
	tasks.Go(func() {
		for from, err := listener.Accept(); err == nil; from, err = listener.Accept() {
			tasks.Go(func() {
				defer from.Close()
				<-released
				if onward, err := net.Dial("tcp", to); err == nil {
					tasks.Go(func() { _, _ = io.Copy(from, onward) })
					_, _ = io.Copy(onward, from)
					onward.Close()
				}
			})
		}
	})
	return listener.Addr().String(), release
}

func TestTheStatusWaitsForASlowServerAndSaysSo(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	slow, release := heldProxy(t, addressOf(u.port+101))
	u.mustRun("context add slow " + slow)
	status := u.command("cluster", "status", "--timeout", "1m")
	notices, err := status.StderrPipe()
	if err == nil {
		err = status.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	notice, _ := bufio.NewReader(notices).ReadString('\n')
	release()
	if err := status.Wait(); err != nil || !strings.HasPrefix(notice, "driftless: after ") {
		t.Errorf("%v, %s", err, notice)
	}
}
