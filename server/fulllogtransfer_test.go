package server_test

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

// A tally counts commands. Its snapshots call trouble first, unless that is nil.
type tally struct {
	count   int
	trouble atomic.Pointer[func() error]
}

func (m *tally) Apply(raft.Index, []byte) []byte { m.count++; return nil }
func (m *tally) Query([]byte) []byte             { return nil }
func (m *tally) Restore(from io.Reader) error    { _, err := fmt.Fscan(from, &m.count); return err }

func (m *tally) Snapshot() (write func(io.Writer) error, release func(), err error) {
	count := m.count
	return func(to io.Writer) error {
		if trouble := m.trouble.Load(); trouble != nil {
			if err := (*trouble)(); err != nil {
				return err
			}
		}
		_, err := fmt.Fprintln(to, count)
		return err
	}, nil, nil
}

// startTallies starts a cluster that server 1 leads. The servers and their state machines are in the order of their IDs.
func (v virtualServers) startTallies(size int) (servers []*server.Server, machines []*tally) {
	v.Helper()
	machines = append(machines, new(tally))
	servers = append(servers, v.startLeader(1, machines[0]))
	for id := raft.ID(2); int(id) <= size; id++ {
		machine := new(tally)
		s := v.start(id, machine)
		v.succeed(s.Join(v.Context(), &raft.Identity{Cluster: 7, Self: memberWith(id)}))
		v.succeed(servers[0].AddVoter(v.within(time.Minute), memberWith(id), s.Address()))
		servers = append(servers, s)
		machines = append(machines, machine)
	}
	return servers, machines
}

// proposeAnywhere offers a command to each server in turn, until one of them commits it or the time is over.
func (v virtualServers) proposeAnywhere(servers []*server.Server, command []byte, limit, pause time.Duration) (err error) {
	for end := time.Now().Add(limit); !time.Now().After(end); time.Sleep(pause) {
		for _, s := range servers {
			if _, err = s.Propose(v.within(time.Second), command); err == nil {
				return nil
			}
		}
	}
	return err
}

func (v virtualServers) statusOf(s *server.Server) server.Status {
	v.Helper()
	status, err := s.Status(v.Context())
	v.succeed(err)
	return status
}

var (
	logLimits = map[string]func(*server.Config){
		"entries": func(c *server.Config) { c.Storage.Entries = 150 },
		"bytes":   func(c *server.Config) { c.Storage.Bytes = 10_000 },
	}
	errNoTemporaryFile = errors.New("can't create a temporary file")
)

func TestAMajorityServesWhileTheLogsOfTheLeaderAndOthersAreFull(t *testing.T) {
	troubles := map[string]func(end <-chan struct{}) error{
		"fails":  func(<-chan struct{}) error { return errNoTemporaryFile },
		"panics": func(<-chan struct{}) error { panic("a bug") },
		"hangs":  func(end <-chan struct{}) error { <-end; return nil },
	}
	for limit, configure := range logLimits {
		for how, trouble := range troubles {
			for _, size := range []int{3, 5} {
				t.Run(fmt.Sprintf("%s/%s/%d servers", limit, how, size), func(t *testing.T) {
					withVirtualServers(t, func(v virtualServers) {
						v.configure = configure
						servers, machines := v.startTallies(size)
						for _, m := range machines[:size/2] {
							m.trouble.Store(new(func() error { return trouble(v.Context().Done()) }))
						}
						for i := range 200 {
							if err := v.proposeAnywhere(servers, make([]byte, 100), 30*time.Second, 100*time.Millisecond); err != nil {
								v.Fatalf("write %d: got %v for half a minute, want success", i, err)
							}
						}
					})
				})
			}
		}
	}
}

func TestALeaderStaysWhileAllServersWaitForSlowSnapshots(t *testing.T) {
	for limit, configure := range logLimits {
		t.Run(limit, func(t *testing.T) {
			withVirtualServers(t, func(v virtualServers) {
				v.configure = configure
				servers, machines := v.startTallies(3)
				for _, m := range machines {
					m.trouble.Store(new(func() error { time.Sleep(4 * time.Second); return nil }))
				}
				want := v.statusOf(servers[0]).Term
				for range 500 {
					v.succeed(v.proposeAnywhere(servers, make([]byte, 100), 30*time.Second, 100*time.Millisecond))
				}
				if got := v.statusOf(servers[0]).Term; got != want {
					v.Errorf("got term %d, want %d", got, want)
				}
			})
		})
	}
}

// fillLogOfLeader makes the snapshots of server 1 fail, and has a caller write until that server no longer leads. After
// a refusal the caller pauses for long. The function returns the number of refusals, and gives up at the tenth.
func (v virtualServers) fillLogOfLeader(leader *server.Server, machine *tally) (refusals int) {
	machine.trouble.Store(new(func() error { return errNoTemporaryFile }))
	for refusals < 10 && v.statusOf(leader).Role == raft.Leader {
		if _, err := leader.Propose(v.Context(), []byte("x")); err != nil {
			refusals++
			time.Sleep(time.Minute)
		}
	}
	return refusals
}

func TestALeaderWithAFullLogHandsOverAlthoughItsCallerDoesNotRetry(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		v.configure = logLimits["entries"]
		servers, machines := v.startTallies(3)
		// The first refusal only discards the entries that the first snapshot covers.
		if got := v.fillLogOfLeader(servers[0], machines[0]); got > 2 {
			v.Errorf("got %d refusals, want at most 2", got)
		}
	})
}

func TestALeaderStaysAfterRefusingACommandThatExceedsTheWholeLog(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		v.configure = logLimits["bytes"]
		servers, _ := v.startTallies(3)
		want := v.statusOf(servers[0]).Term
		if v.proposeAnywhere(servers[:1], make([]byte, 20_000), 10*time.Second, time.Second) == nil {
			v.Fatal("got success, want a refusal")
		}
		time.Sleep(time.Minute)
		if got := v.statusOf(servers[0]).Term; got != want {
			v.Errorf("got term %d, want %d", got, want)
		}
	})
}

func TestAServerWhoseLogWasFullForLongKeepsLeadingAfterItsRepair(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		v.configure = logLimits["entries"]
		servers, machines := v.startTallies(3)
		v.fillLogOfLeader(servers[0], machines[0])
		machines[0].trouble.Store(nil)
		time.Sleep(10 * time.Second)
		leader := v.statusOf(servers[0]).Leader.ID
		v.succeed(servers[leader-1].Transfer(v.Context(), memberWith(1)))
		time.Sleep(30 * time.Second)
		if got := v.statusOf(servers[0]).Role; got != raft.Leader {
			v.Errorf("got the role %v, want %v", got, raft.Leader)
		}
	})
}
