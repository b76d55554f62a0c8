package main

import (
	"encoding/binary"
	"testing"

	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/simtest"
	"github.com/driftless-raft/driftless/statemachine"
)

// The machine that main.go runs on real disks and sockets, under every simulated fault.
func TestEveryCountIsOneMoreWhateverFails(t *testing.T) {
	model := linearizability.Specification[uint64, string, string]{
		Step: func(before uint64, input, output string) (uint64, bool) {
			after := before
			if input == "add" {
				after++
			}
			return after, output == string(binary.LittleEndian.AppendUint64(nil, after))
		},
		Effect: func(before uint64, _ string) uint64 { return before + 1 },
	}
	simtest.Run(t, simtest.Subject{
		New: func() statemachine.Machine { return new(counter) },
		Next: func(c *simtest.Client) simtest.Operation {
			if c.Draw(3) == 0 {
				return simtest.Operation{Question: []byte("value")}
			}
			return simtest.Operation{Command: []byte("add")}
		},
		History: simtest.Linearizable(&model, func(o *simtest.Operation) (object, input, output string, ok bool) {
			return "", string(o.Command) + string(o.Question), string(o.Response), true
		}),
	})
}
