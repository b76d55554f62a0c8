package contract

import "github.com/driftless-raft/driftless/statemachine/session"

// requestTimeout is how long a client waits for one server before it asks another.
const requestTimeout = 2 * ElectionTimeout

// A client has its own session, and at most one command in flight. A new command abandons the previous command.
type client struct {
	run        *scenarioRun
	session    uint64
	sequence   uint64
	target     int // the server to ask next
	roundRobin int // the latest target that was not chosen by a redirect
}

// client creates a client and opens its session, which requires that a majority of the cluster is available.
func (s *scenarioRun) client() *client {
	c := &client{run: s, target: 1, roundRobin: 1}
	var open [session.OpenBytes]byte
	session.PutOpen(open[:])
	for deadline := s.now + 60*ElectionTimeout; s.now < deadline; s.advanceTime(1) {
		reply := s.ask(c.target, Request{Kind: Propose, Body: open[:]})
		if reply.Outcome == Done {
			_, c.session, _ = session.ParseResponse(reply.Body)
			return c
		}
		c.nextTarget(reply)
	}
	s.fail("in 60 election timeouts no server has opened a session")
	return nil
}

// clients creates count clients.
func (s *scenarioRun) clients(count int) []*client {
	list := make([]*client, count)
	for i := range list {
		list[i] = s.client()
	}
	return list
}

// newCommand creates the client's next command without sending it.
func (c *client) newCommand(code opcode, register int, value, old uint64) *pendingCommand {
	c.sequence++
	return &pendingCommand{client: c, op: c.run.history.invoke(operation{command: command{
		commandID: commandID{c.session, c.sequence}, opcode: code, register: register, value: value, old: old,
	}})}
}

// A pendingCommand is a command in flight. It may have been sent several times.
type pendingCommand struct {
	client *client
	op     *operation
	calls  []Call
}

// send sends the command to a server. It may be called repeatedly, to simulate retries.
func (p *pendingCommand) send(server int) {
	p.op.sent = true
	p.op.refused = false
	p.calls = append(p.calls, p.client.run.cluster.Ask(server, Request{Kind: Propose, Body: p.op.command.encode()}))
}

// poll returns the command's outcome so far: Done if any call is done, Refused if all are
// refused, and Unknown if it may have been applied but no reply will come.
func (p *pendingCommand) poll() Reply {
	if p.op.done {
		return Reply{Outcome: Done}
	}
	result := Reply{Outcome: Refused}
	pending := false
	for _, call := range p.calls {
		switch reply := call.Reply(); reply.Outcome {
		case Done:
			result, ok := parseResponse(reply.Body)
			if !ok {
				p.client.run.fail("%v was answered by % x", &p.op.command, reply.Body)
			}
			p.client.run.history.finish(p.op, result)
			return reply
		case Pending:
			pending = true
		case Unknown:
			result = reply
		case Refused:
			if result.Outcome == Refused {
				result = reply
			}
		}
	}
	if pending {
		return Reply{}
	}
	p.op.refused = result.Outcome == Refused
	return result
}

// finish retries the command on one server after another until it is done.
func (p *pendingCommand) finish() answer {
	c := p.client
	s := c.run
	last := Reply{}
	for deadline := s.now + 60*ElectionTimeout; s.now < deadline; s.advanceTime(1) {
		p.send(c.target)
		last = p.wait()
		if last.Outcome == Done {
			return p.op.answer
		}
		c.nextTarget(last)
	}
	s.fail("in 60 election timeouts no server has acknowledged %v: %s", &p.op.command, last.Text)
	return answer{}
}

// wait waits until the command is done, the latest call has ended, or requestTimeout has passed.
func (p *pendingCommand) wait() Reply {
	for range requestTimeout {
		if reply := p.poll(); reply.Outcome == Done {
			return reply
		}
		if last := p.calls[len(p.calls)-1].Reply(); last.Outcome != Pending {
			return last
		}
		p.client.run.advanceTime(1)
	}
	return Reply{Outcome: Unknown, Text: "no answer"}
}

// nextTarget chooses the server to ask next. It follows a redirect only every other time, because
// servers may redirect to each other forever.
func (c *client) nextTarget(reply Reply) {
	if reply.Leader != 0 && c.target == c.roundRobin {
		c.target = reply.Leader
		return
	}
	c.roundRobin = c.roundRobin%c.run.setup.Servers + 1
	c.target = c.roundRobin
}

// write sets a register.
func (c *client) write(register int, value uint64) { c.newCommand(write, register, value, 0).finish() }

// add adds to a register.
func (c *client) add(register int, value uint64) { c.newCommand(add, register, value, 0).finish() }

// read reads a register linearizably, retrying until a server answers.
func (c *client) read(register int) uint64 {
	s := c.run
	for deadline := s.now + 60*ElectionTimeout; s.now < deadline; s.advanceTime(1) {
		r := c.beginRead(c.target, register, Linearizable)
		reply := r.wait()
		if reply.Outcome == Done {
			return r.op.answer.value
		}
		c.nextTarget(reply)
	}
	s.fail("in 60 election timeouts no server has served a read of register %d", register)
	return 0
}

// A pendingRead is a read in flight to one server.
type pendingRead struct {
	client *client
	op     *operation
	call   Call
}

// beginRead sends a read of a register to one server, and does not wait for the reply.
func (c *client) beginRead(server, register int, mode ReadMode) *pendingRead {
	s := c.run
	a := s.history.invoke(operation{
		read: true, mode: mode, command: command{commandID: commandID{session: c.session}, register: register},
	})
	call := s.cluster.Ask(server, Request{Kind: Read, Body: readQuery(register), Mode: mode})
	return &pendingRead{client: c, op: a, call: call}
}

// poll returns the read's outcome so far.
func (r *pendingRead) poll() Reply {
	reply := r.call.Reply()
	if reply.Outcome == Done && !r.op.done {
		result, ok := parseAnswer(reply.Body)
		if !ok {
			r.client.run.fail("a read was answered by % x", reply.Body)
		}
		r.client.run.history.finish(r.op, result)
	}
	return reply
}

// wait waits up to requestTimeout for a reply.
func (r *pendingRead) wait() Reply {
	for range requestTimeout {
		if reply := r.poll(); reply.Outcome != Pending {
			return reply
		}
		r.client.run.advanceTime(1)
	}
	return Reply{Outcome: Unknown, Text: "no answer"}
}

// expect reads a register, and fails the scenario unless the register holds want.
func (c *client) expect(register int, want uint64) {
	if got := c.read(register); got != want {
		c.run.fail("register %d holds %d, not %d", register, got, want)
	}
}
