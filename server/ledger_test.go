package server

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"

	"github.com/driftless-raft/driftless/raft"
)

// A ledger notes what one run of a server has applied, and what its callers were told.
type ledger struct {
	mutex     sync.Mutex
	applied   map[raft.Index]string // commands
	unclaimed map[exchange]int      // applied, and no caller was told so yet
	possible  map[string]int        // commands that were answered as done, or with an unknown outcome
	refused   map[string]int        // commands that were answered as having no effect
	wrong     error                 // the first answer that belongs to no applied command
}

// An exchange is a command and its response.
type exchange struct{ command, response string }

func newLedger() *ledger {
	return &ledger{applied: map[raft.Index]string{}, unclaimed: map[exchange]int{}, possible: map[string]int{}, refused: map[string]int{}}
}

func (l *ledger) apply(index raft.Index, command, response []byte) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.applied[index] = string(command)
	l.unclaimed[exchange{string(command), string(response)}]++
}

func (l *ledger) answer(command, response []byte, err error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if failure, is := errors.AsType[*Error](err); is && !failure.Unknown {
		l.refused[string(command)]++
		return
	}
	l.possible[string(command)]++
	if told := (exchange{string(command), string(response)}); err == nil {
		if l.unclaimed[told]--; l.unclaimed[told] < 0 && l.wrong == nil {
			l.wrong = fmt.Errorf("the command %.40x was answered with %.40x, but was not applied with that response", command, response)
		}
	}
}

// checkAnswers returns an error if a caller got another command's answer, or if a command had an effect although its
// caller was told otherwise. The servers must have ended.
func checkAnswers(ledgers []*ledger) error {
	all := newLedger()
	for _, l := range ledgers {
		if l.wrong != nil {
			return l.wrong
		}
		maps.Copy(all.applied, l.applied)
		for command, count := range l.possible {
			all.possible[command] += count
		}
		for command, count := range l.refused {
			all.refused[command] += count
		}
	}
	for index, command := range all.applied {
		if all.possible[command]--; all.possible[command] < 0 && all.refused[command] > 0 {
			return fmt.Errorf("the command %.40x was refused as having no effect, but was applied, at index %d for one", command, index)
		}
	}
	return nil
}

// An auditedServer enters the answers to its commands in a ledger.
type auditedServer struct {
	*Server
	ledger *ledger
}

func (s auditedServer) Propose(ctx context.Context, command []byte) ([]byte, error) {
	response, err := s.Server.Propose(ctx, command)
	s.ledger.answer(command, response, err)
	return response, err
}

func (s auditedServer) Calls(tell func([]*Call)) *Calls {
	return s.Server.Calls(func(calls []*Call) {
		for _, call := range calls {
			if call.Command != nil {
				s.ledger.answer(call.Command, call.Response, call.Err)
			}
		}
		tell(calls)
	})
}
