package logging_test

import (
	"bytes"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/logging"
)

func TestAKnownEventGetsItsHintOnceAndAnyOtherGetsNone(t *testing.T) {
	for message, want := range map[string]int{"no link": 1, "an event of the application": 0} {
		var line bytes.Buffer
		inner := logging.WithHints(slog.New(slog.NewTextHandler(&line, nil)))
		logging.WithHints(inner.With("server", 1)).With("part", "a").Warn(message, "peer", 2)
		if got := strings.Count(line.String(), " hint="); got != want {
			t.Errorf("got %d hints in %s, want %d", got, &line, want)
		}
	}
}

// Before you list a hint here, check that its step is right at every place that logs the event, also if the same has
// happened to most or all servers.
var mayAdviseADestructiveStep = []string{
	"the store is near its quota", // The operator chooses the keys.
	"a backup can't be deleted",   // The server does the deleting.
}

func TestNoHintAdvisesADestructiveStepUnlessItIsAlwaysRight(t *testing.T) {
	step := regexp.MustCompile(`\b(delete|remove|wipe|unmount|undo|restore|replace|free disk space|(an|it|server) empty|empty (it|the))\b`)
	for message, hint := range logging.Hints {
		if got := step.FindString(hint); got != "" && !slices.Contains(mayAdviseADestructiveStep, message) {
			t.Errorf("the hint of %q says %q, want a reference to 'driftless cluster status'", message, got)
		}
	}
}
