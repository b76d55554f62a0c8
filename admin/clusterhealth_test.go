package admin

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/ops/clusterview"
)

func TestASilenceIsDatedFromTheFirstMissingAnswer(t *testing.T) {
	var previous []serverView
	for i, step := range []struct {
		state   clusterview.State
		since   int64
		earlier bool
	}{{clusterview.Silent, 0, true}, {clusterview.Silent, 0, true}, {clusterview.Following, 2, false}, {clusterview.Unreachable, 3, false}, {clusterview.Silent, 3, false}} {
		views := []serverView{{ID: 1, State: step.state}}
		setStateTimes(views, previous, time.Unix(int64(i), 0))
		if previous = views; views[0].Since.Unix() != step.since || views[0].Earlier != step.earlier {
			t.Errorf("step %d: %+v", i, views[0])
		}
	}
}
