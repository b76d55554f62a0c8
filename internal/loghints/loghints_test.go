package loghints_test

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/loghints"
)

func TestAKnownEventGetsItsHintOnceAndAnyOtherGetsNone(t *testing.T) {
	for message, want := range map[string]int{"no link": 1, "an event of the application": 0} {
		var line bytes.Buffer
		inner := loghints.Wrap(slog.New(slog.NewTextHandler(&line, nil)))
		loghints.Wrap(inner.With("server", 1)).With("part", "a").Warn(message, "peer", 2)
		if got := strings.Count(line.String(), " hint="); got != want {
			t.Errorf("got %d hints in %s, want %d", got, &line, want)
		}
	}
}
