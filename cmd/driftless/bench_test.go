package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"testing"

	"github.com/driftless-raft/driftless/internal/slow"
)

func TestEveryClientSendsTheGivenShareOfReads(t *testing.T) {
	b := benchCommand{Clients: 100, Reads: 30}
	for number := range b.Clients {
		reads := 0
		for request := range 100 {
			if b.isRead(number, request) {
				reads++
			}
		}
		if reads != b.Reads {
			t.Errorf("client %d reads %d times of 100", number, reads)
		}
	}
}

func TestABenchThatFailsPrintsTheErrorOfItsClients(t *testing.T) {
	b := benchCommand{Clients: 4}
	ctx, end := context.WithCancel(t.Context())
	end()
	told := errors.New("no server has answered")
	if err := b.runClients(ctx, func(context.Context, int) error { return told }); !errors.Is(err, told) {
		t.Errorf("it says %v", err)
	}
	if err := b.runClients(ctx, func(context.Context, int) error { return nil }); err != nil {
		t.Errorf("nothing has failed, and it says %v", err)
	}
}

func TestABenchThatIsInterruptedLeavesNoKeys(t *testing.T) {
	slow.Test(t)
	needInterrupts(t)
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	measuring := u.command("bench", "--for", "1h")
	if err := measuring.Start(); err != nil {
		t.Fatal(err)
	}
	u.until("something is written", func() bool { return u.status().Items > 0 })
	if err := measuring.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	_ = measuring.Wait() // its exit code tells
	if code, left := measuring.ProcessState.ExitCode(), u.mustRun("kv list"); code != exitInterrupted || left != "" {
		t.Errorf("exit code %d; the bench has left %.100s", code, left)
	}

	code, out, said := u.run("bench --json --for 100ms --timeout 0")
	if code != exitOK || !json.Valid([]byte(out)) {
		t.Errorf("without a limit of time: exit code %d, %s%s", code, out, said)
	}
}
