package harness

import (
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/internal/wording"
)

// apply has a server apply the log up to an index, in the calls that its library would make.
func (p *scriptRunner) apply(s *server, upTo uint64) *failure {
	for s.index < upTo {
		batch := p.nextBatch(s, upTo)
		if len(batch) == 0 {
			// The library does not pass this entry to the state machine.
			s.index++
			continue
		}
		if f := p.start(s); f != nil {
			return f
		}
		if f := p.applyBatch(s, batch); f != nil {
			return f
		}
	}
	return nil
}

// nextBatch returns the consecutive entries for a server's next call of Apply.
func (p *scriptRunner) nextBatch(s *server, upTo uint64) []Entry {
	var batch []Entry
	for _, e := range p.script.log[s.index:upTo] {
		if !e.command && !p.AllEntries {
			break
		}
		batch = append(batch, Entry{s.index + uint64(len(batch)) + 1, e.data, e.command})
		if !p.script.batches || s.isReference() {
			break
		}
	}
	return batch
}

func (p *scriptRunner) applyBatch(s *server, batch []Entry) *failure {
	lent := p.script.lends && !s.isReference()
	p.record(s, call{kind: "apply", Entries: batch, Lent: lent})
	got, f := p.callApply(s, batch)
	if f != nil {
		f.index = batch[len(batch)-1].Index
		return f
	}
	for i, e := range batch {
		s.index = e.Index
		if !e.Command {
			continue
		}
		s.command = e.Index
		if s == p.reference {
			p.responses[e.Index] = got[i]
			p.counts.commands++
		} else if want := p.responses[e.Index]; !s.isReference() && e.Index > s.settled && got[i].text != want.text {
			s.index = batch[len(batch)-1].Index
			return &failure{kind: responseDiffers, method: p.Apply, got: got[i], want: want, answered: e.Index}
		}
	}
	if lent {
		s.Reclaim()
	}
	return nil
}

// callApply calls the state machine's Apply method with its own copy of the entries.
func (p *scriptRunner) callApply(s *server, batch []Entry) (got []answer, f *failure) {
	own := slices.Clone(batch)
	for i := range own {
		own[i].Data = slices.Clone(own[i].Data)
	}
	defer p.unblockLater(s)()
	defer p.readMeanwhile(s, &f)()
	f = guard(p.Apply, func() error {
		responses, err := s.Apply(own)
		if err == nil && len(responses) != len(own) {
			err = fmt.Errorf("it returned %s for %s", wording.Plural(len(responses), "result"),
				wording.Plural(len(own), "entry"))
		}
		for _, response := range responses {
			got = append(got, answerOf(response))
		}
		return err
	})
	return got, f
}

// readMeanwhile starts a Read that runs concurrently with the next call, if the mode and the library allow that. The
// returned function waits for the Read, and stores any failure in f.
func (p *scriptRunner) readMeanwhile(s *server, f **failure) (wait func()) {
	if p.mode != concurrent || !p.ConcurrentReads {
		return func() {}
	}
	m, read := s.Machine, make(chan *failure, 1)
	go func() { read <- guard("Read", func() error { m.Read(); return nil }) }()
	return func() {
		// After a panic, Read may wait for a lock for ever, so it is not awaited.
		if *f == nil {
			*f = <-read
		}
	}
}

// referenceName is the name of the servers that only apply the log, one entry at a time.
const referenceName = "reference"

func (s *server) isReference() bool { return s.name == referenceName }
