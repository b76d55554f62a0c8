package contract

import (
	"encoding/binary"
	"math"
	"slices"
)

// An operation is a client's command or read, from invocation to response.
type operation struct {
	command  command // a read uses only session and register
	read     bool
	mode     ReadMode
	sent     bool
	refused  bool // every server to which the command was sent has refused it
	done     bool
	answer   answer
	invoked  int
	returned int // math.MaxInt until done
}

// A history lists the clients' operations in order of invocation.
type history struct {
	ops  []*operation
	tick int
}

func (h *history) invoke(o operation) *operation {
	h.tick++
	o.invoked = h.tick
	o.returned = math.MaxInt
	h.ops = append(h.ops, &o)
	return &o
}

func (h *history) finish(o *operation, result answer) {
	h.tick++
	o.done = true
	o.returned = h.tick
	o.answer = result
}

// linearizable reports whether the operations on one register are linearizable (Herlihy and Wing 1990). It uses Wing
// and Gong's search with Lowe's memoization. Every operation must be known to have taken effect. An operation without
// an answer may have taken effect at any time after its invocation.
func linearizable(ops []*operation) bool {
	s := linearizationSearch{ops: ops, taken: make([]byte, (len(ops)+7)/8), tried: map[string]bool{}}
	return s.from(0, 0)
}

// A linearizationSearch looks for a linearization.
type linearizationSearch struct {
	ops   []*operation
	taken []byte // bit set of the operations linearized so far
	tried map[string]bool
}

func (s *linearizationSearch) has(i int) bool { return s.taken[i/8]>>(i%8)&1 != 0 }
func (s *linearizationSearch) toggle(i int)   { s.taken[i/8] ^= 1 << (i % 8) }

// from reports whether the remaining operations can be linearized, starting from a register
// value. A candidate that leaves the value unchanged is taken greedily, so only one of the many
// orders of reads is tried.
func (s *linearizationSearch) from(count int, value uint64) bool {
	if count == len(s.ops) {
		return true
	}
	key := string(binary.LittleEndian.AppendUint64(slices.Clip(s.taken), value))
	if s.tried[key] {
		return false
	}
	s.tried[key] = true
	candidates := s.candidates()
	for _, i := range candidates {
		if next, fits := s.ops[i].apply(value); fits && next == value {
			return s.take(i, count, value)
		}
	}
	for _, i := range candidates {
		if next, fits := s.ops[i].apply(value); fits && s.take(i, count, next) {
			return true
		}
	}
	return false
}

// take linearizes operation i next and reports whether the rest can follow.
func (s *linearizationSearch) take(i, count int, value uint64) bool {
	s.toggle(i)
	defer s.toggle(i)
	return s.from(count+1, value)
}

// candidates returns the operations that may be linearized next: the remaining operations that were invoked before any
// remaining operation returned.
func (s *linearizationSearch) candidates() []int {
	first := math.MaxInt
	for i, a := range s.ops {
		if !s.has(i) {
			first = min(first, a.returned)
		}
	}
	var list []int
	for i, a := range s.ops {
		if !s.has(i) && a.invoked <= first {
			list = append(list, i)
		}
	}
	return list
}

// apply returns the register's value after the operation, and whether the recorded answer is
// consistent with the value before it.
func (o *operation) apply(value uint64) (uint64, bool) {
	if o.read {
		return value, o.answer.value == value
	}
	next := value
	refused := false
	switch o.command.opcode {
	case write:
		next = o.command.value
	case add:
		next += o.command.value
	case compareAndSwap:
		refused = value != o.command.old
		if !refused {
			next = o.command.value
		}
	}
	return next, !o.done || o.answer == answer{value: next, refused: refused}
}
