package cli

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/ops/operator"
)

func TestAnInterruptedCommandSaysWhatItMayHaveChanged(t *testing.T) {
	for _, test := range []struct {
		err  error
		said string
	}{
		{&client.Error{Unknown: true, Message: "no answer yet"}, "may or may not have happened: no answer yet"},
		{operator.Partial(errors.New("server 2 is left")), "server 2 is left"},
		{&client.Error{Message: "no answer yet"}, ""},
		{context.Canceled, ""},
	} {
		stderr, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
		if err != nil {
			t.Fatal(err)
		}
		defer stderr.Close()
		result := Streams{Err: stderr}.Interrupted(test.err)
		said, err := os.ReadFile(stderr.Name())
		if !errors.Is(result, ExitError(ExitInterrupted)) || err != nil || !strings.Contains(string(said), test.said) || test.said == "" && len(said) > 0 {
			t.Errorf("%v: %v, %q, %v", test.err, result, said, err)
		}
	}
}
