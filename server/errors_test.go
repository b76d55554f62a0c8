package server

import (
	"errors"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

func TestAnErrorSaysTheOutcomeTheReasonAndTheLeader(t *testing.T) {
	for want, err := range map[string]*Error{
		"refused: the server has stopped":                                                 {Err: ErrClosed},
		"refused: not the leader; server 3 leads":                                         {Code: raft.NotLeader, Leader: 3},
		"it may or may not have happened: the log is full: too many requests are waiting": {Unknown: true, Code: raft.NoRoom, Err: ErrBusy},
	} {
		if err.Error() != want {
			t.Errorf("got %q, want %q", err, want)
		}
	}
}

func TestARefusalByAFollowerMatchesErrNotLeaderAndUnwrapsToItsCause(t *testing.T) {
	err := &Error{Code: raft.NotLeader, Err: ErrBusy}
	if got := errors.Unwrap(err); got != ErrBusy || !errors.Is(err, ErrNotLeader) { //nolint:errorlint // identity is the promise
		t.Errorf("got the cause %v and a match: %t, want %v and a match", got, errors.Is(err, ErrNotLeader), ErrBusy)
	}
}
