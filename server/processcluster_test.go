//go:build unix

package server

import (
	"errors"
	"flag"
	"net/rpc"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/raft"
)

// A processCluster is the contract's cluster of servers in processes of their own.
type processCluster struct {
	hosts
	unit    time.Duration // a contract's span
	servers []*processServer
}

// hosts are where the processes run: one for each server, each with a disk, and a network between them.
type hosts interface {
	// address returns a server's address for peers.
	address(server int) string
	// startProcess starts a process, and in it a server.
	startProcess(server int, order *StartRequest) (*rpc.Client, error)
	kill(server int) error
	signal(server int, what syscall.Signal) error
	// wipe replaces the disk of a server that is down.
	wipe(server int) error

	// These are the contract's.
	Cut(from, to int) error
	Heal(from, to int) error
	Disturb(contract.Disturbance) error
	Close() error
}

// A processServer is a server in a processCluster.
type processServer struct {
	number  int
	wipes   int
	earlier bool
	paused  bool
	process *rpc.Client // nil: it is down
}

// startProcesses starts a processCluster.
func startProcesses(h hosts, unit time.Duration, setup contract.Setup) (contract.Cluster, error) {
	c := &processCluster{hosts: h, unit: unit}
	var initial []contract.Member
	for number := 1; number <= setup.Servers; number++ {
		c.servers = append(c.servers, &processServer{number: number, earlier: setup.Earlier})
		if number <= setup.Founders {
			initial = append(initial, contract.Member{Server: number})
		}
	}
	for _, s := range c.servers {
		var err error
		if s.number <= setup.Founders {
			err = c.start(s, initial)
		} else {
			err = c.start(s, nil)
		}
		if err != nil {
			return nil, errors.Join(err, c.Close())
		}
	}
	return c, nil
}

// start starts a server.
func (c *processCluster) start(s *processServer, initial []contract.Member) (err error) {
	request := &StartRequest{
		Earlier: s.earlier, Timeout: c.unit * time.Duration(contract.ElectionTimeout), Peers: map[raft.ID]string{},
		Self: contract.Member{Server: s.number, Life: s.wipes}, Founders: initial,
	}
	for _, peer := range c.servers {
		request.Peers[raft.ID(peer.number)] = c.address(peer.number)
	}
	s.process, err = c.hosts.startProcess(s.number, request)
	return err
}

func (c *processCluster) at(number int) *processServer { return c.servers[number-1] }

// Pass implements [contract.Cluster].
func (c *processCluster) Pass(length contract.Span) error {
	time.Sleep(time.Duration(length) * c.unit)
	return nil
}

// Crash implements [contract.Cluster].
func (c *processCluster) Crash(number int) error {
	s := c.at(number)
	s.process, s.paused = nil, false
	return c.kill(number)
}

// Restart implements [contract.Cluster].
func (c *processCluster) Restart(number int) error { return c.start(c.at(number), nil) }

// Wipe implements [contract.Cluster].
func (c *processCluster) Wipe(number int) error {
	c.at(number).wipes++
	return c.wipe(number)
}

// Pause implements [contract.Cluster].
func (c *processCluster) Pause(number int) error {
	c.at(number).paused = true
	return c.signal(number, syscall.SIGSTOP)
}

// Resume implements [contract.Cluster].
func (c *processCluster) Resume(number int) error {
	c.at(number).paused = false
	return c.signal(number, syscall.SIGCONT)
}

// HoldDisk implements [contract.Cluster].
func (c *processCluster) HoldDisk(number int) error {
	return c.at(number).process.Call("Process.Hold", true, new(struct{}))
}

// ReleaseDisk implements [contract.Cluster].
func (c *processCluster) ReleaseDisk(number int) error {
	return c.at(number).process.Call("Process.Hold", false, new(struct{}))
}

// Upgrade implements [contract.Cluster].
func (c *processCluster) Upgrade(number int) error {
	c.at(number).earlier = false
	return errors.Join(c.Crash(number), c.Restart(number))
}

// Status implements [contract.Cluster].
func (c *processCluster) Status(number int) (status contract.Status, err error) {
	if number == 0 || c.at(number).process == nil || c.at(number).paused {
		return status, errAway
	}
	err = c.at(number).process.Call("Process.Status", struct{}{}, &status)
	return status, err
}

// Applied implements [contract.Cluster].
func (c *processCluster) Applied(number int, after uint64) (list []contract.Applied, err error) {
	if c.at(number).process == nil || c.at(number).paused {
		return nil, errAway
	}
	err = c.at(number).process.Call("Process.Applied", after, &list)
	return list, err
}

// Ask implements [contract.Cluster].
func (c *processCluster) Ask(number int, request contract.Request) contract.Call {
	k := new(call)
	process := c.at(number).process
	if process == nil {
		k.reply = contract.Reply{Outcome: contract.Refused, Reason: contract.Unreachable, Text: "the server is down"}
		return k
	}
	go func() {
		var reply contract.Reply
		if err := process.Call("Process.Ask", &request, &reply); err != nil {
			reply = contract.Reply{Outcome: contract.Unknown, Text: err.Error()}
		}
		k.mutex.Lock()
		defer k.mutex.Unlock()
		k.reply = reply
	}()
	return k
}

var scenarios = flag.String("scenarios", "few", "which of the contract's scenarios are performed in real time: few, or all, which is compared with contract/results")

// runScenarios runs some scenarios, or with -scenarios=all all of them, whose results it compares with the committed
// ones.
func runScenarios(t *testing.T, r contract.Runner, few []string, results string) {
	if *scenarios == "all" {
		compareResults(t, contract.Run(t, r), results)
		return
	}
	runNamedScenarios(t, r, few)
}

func runNamedScenarios(t *testing.T, r contract.Runner, few []string) {
	performed := 0
	for _, scenario := range contract.Scenarios() {
		if !slices.Contains(few, scenario.Name) {
			continue
		}
		performed++
		t.Run(scenario.Name, func(t *testing.T) {
			if err := contract.Check(r, &scenario); err != nil {
				t.Error(err)
			}
		})
	}
	if performed != len(few) {
		t.Errorf("of %d scenarios there are only %d", len(few), performed)
	}
}
