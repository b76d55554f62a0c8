package service

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/service/internal/hosted"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

func TestClosingWithAnEndedContextWarnsThatItTakesNoSnapshot(t *testing.T) {
	var log strings.Builder
	s := &Service{machine: hosted.NewCustom(kv.New(1)), logger: slog.New(slog.NewTextHandler(&log, nil))}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if s.saveCustomMachine(ctx); !strings.Contains(log.String(), "may lack the newest commands") {
		t.Errorf("the log is %q", log.String())
	}
}
