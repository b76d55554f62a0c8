package server

import (
	"errors"
	"flag"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/resultfile"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
)

// A runner starts servers in this process, on machines in memory and in virtual time.
type runner struct {
	t       *testing.T
	program program
}

// Name implements [contract.Runner].
func (runner) Name() string { return "server, one process" }

// Version implements [contract.Runner].
func (runner) Version() string { return "core " + raft.Fingerprint }

// Lacks implements [contract.Runner].
func (runner) Lacks(contract.Capability) string { return "" }

// CopyDisk implements [contract.DiskCopier].
func (runner) CopyDisk(cluster contract.Cluster, number int) (func() error, error) {
	c := cluster.(*testCluster)
	putBack := func() error { return c.do(number, (*testServer).restoreDisk) }
	return putBack, c.do(number, (*testServer).copyDisk)
}

// Start implements [contract.Runner].
func (r runner) Start(setup contract.Setup) (contract.Cluster, error) {
	c := &testCluster{
		bubble: newBubble(r.t), directory: newPath(), program: r.program,
		network: &network{unit: unit, cut: map[[2]int]bool{}},
	}
	var initial []contract.Member
	for number := 1; number <= setup.Servers; number++ {
		c.servers = append(c.servers, &testServer{cluster: c, number: number, earlier: setup.Earlier})
		if number <= setup.Founders {
			initial = append(initial, contract.Member{Server: number})
		}
	}
	var failed error
	c.bubble.do(func() {
		c.hosts = memhosts.New()
		for _, s := range c.servers {
			if s.number <= setup.Founders {
				failed = errors.Join(failed, s.start(initial))
			} else {
				failed = errors.Join(failed, s.start(nil))
			}
		}
	})
	return c, failed
}

// Pass implements [contract.Cluster].
func (c *testCluster) Pass(length contract.Span) error {
	c.bubble.do(func() { time.Sleep(time.Duration(length) * unit) })
	return nil
}

// Crash implements [contract.Cluster].
func (c *testCluster) Crash(number int) error {
	return c.do(number, func(s *testServer) error {
		s.crash()
		return nil
	})
}

// Restart implements [contract.Cluster].
func (c *testCluster) Restart(number int) error {
	return c.do(number, func(s *testServer) error {
		return s.start(nil)
	})
}

// Wipe implements [contract.Cluster].
func (c *testCluster) Wipe(number int) error {
	return c.do(number, func(s *testServer) error {
		err := errors.Join(s.files.replay(s.directory()), s.files.RemoveAll(s.directory()))
		s.wipes++
		return err
	})
}

// Pause implements [contract.Cluster]: the server's goroutine stands still, while its links
// continue, as an operating system's do.
func (c *testCluster) Pause(number int) error {
	return c.do(number, func(s *testServer) error {
		s.pause()
		return nil
	})
}

// Resume implements [contract.Cluster].
func (c *testCluster) Resume(number int) error {
	return c.do(number, func(s *testServer) error {
		s.unpause()
		return nil
	})
}

// HoldDisk implements [contract.Cluster].
func (c *testCluster) HoldDisk(number int) error {
	return c.do(number, func(s *testServer) error {
		s.disk.hold()
		return nil
	})
}

// ReleaseDisk implements [contract.Cluster].
func (c *testCluster) ReleaseDisk(number int) error {
	return c.do(number, func(s *testServer) error {
		s.disk.release()
		return nil
	})
}

// Upgrade implements [contract.Cluster].
func (c *testCluster) Upgrade(number int) error {
	if err := c.Crash(number); err != nil {
		return err
	}
	c.at(number).earlier = false
	return c.Restart(number)
}

var errAway = errors.New("down or paused")

// Status implements [contract.Cluster].
func (c *testCluster) Status(number int) (contract.Status, error) {
	var status contract.Status
	if number == 0 {
		return status, errAway // there is no such server
	}
	err := c.do(number, func(s *testServer) error {
		if !s.up || s.resume != nil {
			return errAway
		}
		var err error
		status, err = s.status()
		return err
	})
	return status, err
}

// Applied implements [contract.Cluster].
func (c *testCluster) Applied(number int, after uint64) ([]contract.Applied, error) {
	var list []contract.Applied
	err := c.do(number, func(s *testServer) error {
		if !s.up || s.resume != nil {
			return errAway
		}
		var err error
		list, err = s.appliedAfter(after)
		return err
	})
	return list, err
}

// A call is a request in flight.
type call struct {
	mutex sync.Mutex
	reply contract.Reply
}

// Reply implements [contract.Call].
func (c *call) Reply() contract.Reply {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.reply
}

// Ask implements [contract.Cluster].
func (c *testCluster) Ask(number int, request contract.Request) contract.Call {
	pending := new(call)
	_ = c.do(number, func(s *testServer) error {
		if !s.up {
			pending.reply = contract.Reply{Outcome: contract.Refused, Reason: contract.Unreachable, Text: "the server is down"}
			return nil
		}
		life := s.runningServer
		go func() {
			body, err := life.execute(&request)
			reply := contractReply(body, err)
			pending.mutex.Lock()
			defer pending.mutex.Unlock()
			pending.reply = reply
		}()
		return nil
	})
	return pending
}

// Close implements [contract.Cluster]: the invariants must hold, and what the servers' cores did must be what the same
// core does again.
func (c *testCluster) Close() error {
	var err error
	c.bubble.do(func() {
		err = c.checkRunning()
		for _, s := range c.servers {
			if s.up {
				s.crash()
			}
			err = errors.Join(err, s.files.replay(s.directory()), s.checkFilesClosed())
		}
	})
	c.bubble.close()
	return errors.Join(err, c.checkEnded())
}

func TestTheContractHoldsForServersInOneProcess(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	compareResults(t, contract.Run(t, runner{t: t}), "server")
}

var update = flag.Bool("update", false, "write what the contract's scenarios come to into contract/results")

func compareResults(t *testing.T, results contract.Results, name string) {
	t.Helper()
	file := filepath.Join("..", "contract", "results", name+".txt")
	if err := resultfile.Compare(results, file, *update); err != nil {
		t.Error(err)
	}
}
