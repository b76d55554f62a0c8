package main

import (
	"bufio"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
	"github.com/driftless-raft/driftless/internal/harness/slow"
)

func TestAServerExitsIfNoClusterAnswersAtItsJoinAddress(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("takes some seconds: go test without -short")
	}
	t.Parallel()
	u := newUser(t)
	joining := u.command("serve", "--directory", t.TempDir(), "--address", addressOf(u.port+101), "--peer-address", addressOf(u.port+1), "--join", addressOf(1), "--id", "4")
	var said strings.Builder
	joining.Stderr = &said
	if err := joining.Start(); err != nil {
		t.Fatal(err)
	}
	late := time.AfterFunc(testTimeout, func() { _ = joining.Process.Kill() })
	defer late.Stop()
	_ = joining.Wait() // its exit code tells
	if code := joining.ProcessState.ExitCode(); code != cli.ExitFailed || !strings.Contains(said.String(), addressOf(1)+" does not answer") {
		t.Errorf("exit code %d, %s", code, said.String())
	}
}

func TestAServerOutlivesTheReaderOfItsLog(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	shown := addressOf(u.port + 201)
	serving := u.command("serve", "--directory", t.TempDir(), "--address", addressOf(u.port+101), "--peer-address", addressOf(u.port+1), "--admin-address", shown)
	log, err := serving.StderrPipe()
	if err == nil {
		err = serving.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = serving.Process.Kill()
		_ = serving.Wait()
	}()
	for lines := bufio.NewScanner(log); lines.Scan() && !strings.Contains(lines.Text(), "msg=serving"); {
	}
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	change, err := http.NewRequestWithContext(t.Context(), http.MethodPut, "http://"+shown+"/log/level", strings.NewReader("debug"))
	if err != nil {
		t.Fatal(err)
	}
	response, err := http.DefaultClient.Do(change) // which is logged
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if said := clitest.Page(t, shown, "/livez"); said != "ok\n" {
		t.Errorf("it says %q", said)
	}
}
