package cli

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/progress"
	"github.com/driftless-raft/driftless/internal/progress/meter"
)

func halfSent() meter.Step { return meter.Bytes(4<<20, 8<<20, "sent") }

func TestProgressInALogIsAFewPlainLines(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var log strings.Builder
		stop := Streams{Err: &log}.ForPeople().ShowProgress(halfSent, func() string { return "no leader" })
		time.Sleep(15 * time.Second)
		stop()
		want := "driftless: after 2s: 4 of 8 MiB sent; no leader\ndriftless: after 12s: 4 of 8 MiB sent; no leader\n"
		if got := log.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestABarIsErasedBeforeAMessage(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var terminal strings.Builder
		s := Streams{Err: &terminal, display: &progress.Display{Terminal: &terminal}}.ForPeople()
		stop := s.ShowProgress(halfSent, nil)
		time.Sleep(time.Second)
		fmt.Fprintln(s.Err, "a warning")
		stop()
		want := regexp.MustCompile(`4 of 8 MiB sent \[=+>-+\] *\n\x1b\[1A\x1b\[Ja warning\n$`)
		if got := terminal.String(); !want.MatchString(got) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
