package server_test

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/server"
)

// restartWithoutSnapshots restarts a cluster of one with a state machine whose snapshots fail.
func (v virtualServers) restartWithoutSnapshots(s *server.Server) *server.Server {
	v.Helper()
	v.succeed(s.Close(v.Context()))
	machine := new(tally)
	machine.trouble.Store(new(func() error { return errNoTemporaryFile }))
	s = v.start(1, machine)
	time.Sleep(5 * time.Second)
	return s
}

// commandsTaken writes until a command is refused, but at most so many commands, and returns how many were committed.
func (v virtualServers) commandsTaken(s *server.Server, most int) (taken int) {
	for taken < most && v.proposeAnywhere([]*server.Server{s}, make([]byte, 100), time.Second, time.Second) == nil {
		taken++
	}
	return taken
}

func TestALogThatExceedsALoweredLimitTakesCommandsAtEveryStart(t *testing.T) {
	for limit, lower := range logLimits {
		t.Run(limit, func(t *testing.T) {
			withVirtualServers(t, func(v virtualServers) {
				s := v.startLeader(1, new(tally))
				v.commandsTaken(s, 500)
				v.configure = lower
				for start := range 2 {
					s = v.restartWithoutSnapshots(s)
					if got, want := v.commandsTaken(s, 50), 50; got != want {
						v.Errorf("start %d: got %d commands, want %d", start, got, want)
					}
				}
			})
		})
	}
}

func TestARestartGivesAFullLogNoRoomForCommands(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		v.configure = logLimits["entries"]
		s := v.restartWithoutSnapshots(v.startLeader(1, new(tally)))
		v.commandsTaken(s, 500)
		for range 100 { // The elections take the log beyond its limit.
			s = v.restartWithoutSnapshots(s)
		}
		if got := v.commandsTaken(s, 1); got != 0 {
			v.Errorf("got %d commands, want none", got)
		}
	})
}
