package serve

import (
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
)

func TestOnlyTheSameJoinCountsAsDone(t *testing.T) {
	for _, row := range []struct {
		first, later string
		want         bool
	}{
		{"id: 2", "id: 2", true},
		{"id: 2", "id: 3", false},
		{"id: 2", "id: 2\nreplace: true", false},
		{"id: 2\nreplace: true", "id: 2\nreplace: true", true},
	} {
		t.Setenv("XDG_STATE_HOME", t.TempDir())
		directory := t.TempDir()
		recordWith := func(settings string) *joinRecord {
			file := clitest.WriteSettings(t, "join: 127.0.0.1:1\n"+settings)
			return (&Command{Settings: *parseServe(t, "--directory", directory, "--config", file)}).joinRecord()
		}
		if err := recordWith(row.first).write(); err != nil {
			t.Fatal(err)
		}
		if got := recordWith(row.later).exists(); got != row.want {
			t.Errorf("%q after %q: got %v, want %v", row.later, row.first, got, row.want)
		}
	}
}
