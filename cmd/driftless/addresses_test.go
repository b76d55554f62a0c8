package main

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/harness/slow"
)

func TestAClusterRunsOnIPv6(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	probe, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		t.Skipf("this machine has no IPv6 loopback address: %v", err)
	}
	probe.Close()
	u := newUser(t)
	at := func(offset int) string { return fmt.Sprintf("[::1]:%d", u.port+offset) }
	start := func(id int, more ...string) {
		u.serve(append(more, "--directory", u.disk(id), "--address", at(100+id), "--peer-address", at(id), "--segment-bytes", "4194304")...)
	}
	start(1)
	start(2)
	u.mustRun("context add six " + at(101))
	u.mustRun("cluster bootstrap 1=" + at(101) + " 2=" + at(102))
	start(3, "--join", at(101), "--id", "3")
	u.awaitVoters(3)
	u.mustRun("cluster transfer 3")
	u.mustRun("kv put a 1")
}

func TestTheStatusNamesTheWayOutWhenAddressesHaveChanged(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, offsets := range map[string][2]int{"all are new": {11, 12}, "two are swapped": {2, 1}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u := newUser(t)
			places, ends := u.servers(1, 2)
			u.mustRun("context add old " + address(places[0]))
			u.mustRun("cluster bootstrap " + places[0] + " " + places[1])
			u.mustRun("kv put a 1")
			restart := func(more ...string) {
				ends[0]()
				ends[1]()
				for i, offset := range offsets {
					ends[i] = u.serve(append(more, "--directory", u.disk(i+1), "--address", addressOf(u.port+100+offset), "--peer-address", addressOf(u.port+offset))...)
				}
			}
			restart()
			u.mustRun(fmt.Sprintf("context add new %s %s", addressOf(u.port+100+offsets[0]), addressOf(u.port+100+offsets[1])))
			peers := fmt.Sprintf("1=%s,2=%s", addressOf(u.port+offsets[0]), addressOf(u.port+offsets[1]))
			u.awaitStatusText("no leader", "--peers "+peers)
			restart("--peers", peers)
			u.awaitStatusText("leads in term", "2 of 2")
			u.mustRun("kv put a 2")
		})
	}
}

func TestCommandsReachAClusterThroughAProxyAlone(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		onward, err := net.Dial("tcp", addressOf(u.port+101))
		if err != nil {
			return
		}
		defer onward.Close()
		var buffered *bufio.ReadWriter
		var from net.Conn
		if from, buffered, err = http.NewResponseController(w).Hijack(); err != nil {
			return
		}
		defer from.Close()
		fmt.Fprint(from, "HTTP/1.1 200 OK\r\n\r\n")
		go func() { _, _ = io.Copy(from, onward) }()
		_, _ = io.Copy(onward, buffered)
	}))
	defer proxy.Close()
	u.mustRun("context add far " + addressOf(u.port+150))
	u.mustRun("kv put a 1 --proxy " + proxy.URL)
	u.expect("kv get a --proxy none", cli.ExitUsage, "can be reached")
	u.expect("kv get a --proxy nonsense", cli.ExitUsage, "the proxy must be")
}
