//go:build unix

package locked

import (
	"io"
	"os"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
)

func TestWithoutASupervisorNoProcessOfTheGroupOutlivesTheJob(t *testing.T) {
	output, input, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer output.Close()
	const script = `trap "" TERM; { sleep 30; echo survived; } & echo started`
	j := job{Arguments: []string{"sh", "-c", script}, Grace: time.Millisecond, TrustedUntil: now() + time.Hour}
	j.runDirectly(cli.Streams{Out: input, Err: os.Stderr}, nil)
	_ = input.Close()
	if got, err := io.ReadAll(output); string(got) != "started\n" {
		t.Errorf("got %q and %v, want only the line \"started\"", got, err)
	}
}
