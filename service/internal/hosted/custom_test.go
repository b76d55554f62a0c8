package hosted

import (
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// An overwritingMachine clears each command.
type overwritingMachine struct{ statemachine.Machine }

func (overwritingMachine) Apply(_ raft.Index, command []byte) []byte {
	clear(command)
	return nil
}

func TestACustomMachineCannotChangeTheBytesOfTheLog(t *testing.T) {
	entry := []byte{DirectCommand, 7}
	if NewCustom(overwritingMachine{kv.New(1)}).Apply(1, entry); entry[1] != 7 {
		t.Errorf("the entry has become %v", entry)
	}
}
