package serve

import (
	"os"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
)

func TestOnlyAnUnchangedFileCountsAsUsedForJoining(t *testing.T) {
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	for name, row := range map[string]struct {
		flags         []string
		isSaved, want bool
	}{
		"the same start":  {want: true},
		"a saved file":    {isSaved: true},
		"replace as flag": {flags: []string{"--replace"}},
		"join as flag":    {flags: []string{"--join=127.0.0.1:1"}},
		"another ID":      {flags: []string{"--id=3"}},
	} {
		file := clitest.WriteSettings(t, "directory: d\njoin: 127.0.0.1:1\nid: 2\nreplace: true\n")
		recordWith := func(flags ...string) *joinRecord {
			c := Command{Config: settingsFile(file), Settings: *parseServe(t, append(flags, "--config", file)...)}
			return c.joinRecord()
		}
		err := recordWith().write()
		if err == nil && row.isSaved {
			err = os.Chtimes(file, time.Time{}, time.Now().Add(time.Hour))
		}
		if err != nil {
			t.Fatal(err)
		}
		record := recordWith(row.flags...)
		if got := record != nil && record.exists(); got != row.want {
			t.Errorf("%s: got %v, want %v", name, got, row.want)
		}
	}
}
