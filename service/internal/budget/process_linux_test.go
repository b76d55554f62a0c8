package budget_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
)

// directoryVariable makes the test binary a server, which prints its address and runs until its input ends.
const directoryVariable = "BUDGET_TEST_DIRECTORY"

func serveUntilInputEnds(t *testing.T, directory string) {
	t.Helper()
	s, err := service.New(&service.Config{Server: server.Config{Directory: directory, Address: "127.0.0.1:0"}})
	expect.Success(t, err)
	defer s.Close(context.Background())
	_, err = s.Cluster().Bootstrap(t.Context(), &api.BootstrapRequest{Cluster: 1, Id: 1, Members: []*api.Member{{Id: 1, Incarnation: 1}}})
	expect.Success(t, err)
	expect.Success(t, s.Ready(t.Context()))
	fmt.Println(s.Address())
	_, _ = io.Copy(io.Discard, os.Stdin)
}

func TestAProcessStaysWithinItsMemoryDuringABurstOfLargeWrites(t *testing.T) {
	if directory := os.Getenv(directoryVariable); directory != "" {
		serveUntilInputEnds(t, directory)
		return
	}
	slow.Test(t)
	if virtualtime.RaceDetector {
		t.Skip("the race detector takes memory of its own")
	}
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), directoryVariable+"="+t.TempDir(), "GOMEMLIMIT=460MiB")
	input, _ := child.StdinPipe()
	output, _ := child.StdoutPipe()
	expect.Success(t, child.Start())
	line, err := bufio.NewReader(output).ReadString('\n')
	expect.Success(t, err)
	address := strings.TrimSpace(line)

	overHTTP := putOverHTTP(&http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, address)
		},
	}}, 1, false)
	overGRPC := func(ctx context.Context, value []byte) string {
		connection, _ := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(insecure.NewCredentials()))
		defer connection.Close()
		return putOverGRPC(connection)(ctx, value)
	}
	for name, one := range map[string]put{"HTTP": overHTTP, "gRPC": overGRPC} {
		var all sync.WaitGroup
		outcomes := make([]string, 700)
		for i := range outcomes {
			all.Go(func() { outcomes[i] = one(t.Context(), megabyte) })
		}
		all.Wait()
		if written := slices.Contains(outcomes, "OK"); !written {
			t.Errorf("%s: no write has succeeded, and the first got %s", name, outcomes[0])
		}
	}
	peak := peakMiB(t, child.Process.Pid)
	expect.Success(t, input.Close())
	expect.Success(t, child.Wait())
	if peak > 512 {
		t.Errorf("the process has used %d MiB, want at most 512", peak)
	}
}

// peakMiB returns the most memory that a process has had resident.
func peakMiB(t *testing.T, process int) (peak int) {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", process))
	expect.Success(t, err)
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	expect.Success(t, expect.ErrOf(fmt.Sscan(rest, &peak)))
	return peak >> 10
}
