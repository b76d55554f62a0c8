package server

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// checkRunning ends all faults, and returns an error if a server still holds a request after that, or if servers that
// have applied the same entries differ.
func (c *testCluster) checkRunning() error {
	c.network.repair()
	for _, s := range c.servers {
		if s.up {
			s.unpause()
			s.disk.release()
		}
	}
	time.Sleep(10 * electionTimeout)
	var failed error
	states := map[raft.Index]string{}
	for _, s := range c.servers {
		if !s.up {
			continue
		}
		_ = s.server.inLoop(context.Background(), func(m *mainLoop) { // it fails if the server has ended by itself
			if commands, reads := m.proposals.count(), len(m.reads.waiting); commands+reads > 0 {
				failed = errors.Join(failed, fmt.Errorf("after the test, %d commands and %d reads still wait at server %d", commands, reads, s.number))
			}
			if queued := s.server.events.counted(); queued > 0 {
				failed = errors.Join(failed, fmt.Errorf("after the test, the queue of server %d still counts %d requests", s.number, queued))
			}
			state := fmt.Sprintf("release %d, addresses %v, commands %x, machine %x", m.state.ClusterVersion, m.state.Addresses, m.state.Digest.Commands, s.machine.state())
			if other, is := states[m.state.Applied]; is && other != state {
				failed = errors.Join(failed, fmt.Errorf("after %d entries, server %d holds\n%s\nand another one\n%s", m.state.Applied, s.number, state, other))
			}
			states[m.state.Applied] = state
		})
	}
	return failed
}

// counted returns how many requests count towards the queue's limit.
func (q *eventQueue) counted() int {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	return q.requests
}

// checkFilesClosed is for a server that has ended. The bubble itself fails if goroutines are left.
func (s *testServer) checkFilesClosed() error {
	if open := s.cluster.hosts.Disk(s.member().ID).OpenFiles(); len(open) > 0 {
		return fmt.Errorf("server %d has left the files %q open, want none", s.number, open)
	}
	return nil
}

// checkEnded checks every run of every server, once all have ended.
func (c *testCluster) checkEnded() error {
	var failed error
	var ledgers []*ledger
	for _, run := range c.runs {
		ledgers = append(ledgers, run.server.ledger)
		for _, l := range run.server.loop.transport.byPeer {
			failed = errors.Join(failed, l.CheckCounters())
		}
	}
	return errors.Join(failed, checkAnswers(ledgers))
}
