package wire_test

import (
	"fmt"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/wire"
)

// An entry travels in a frame, which is refused if it changes on its way.
func Example() {
	message := raft.Message{
		Kind: raft.Append, Cluster: 1234,
		From: raft.Member{ID: 1, Incarnation: 4711}, To: raft.Member{ID: 2, Incarnation: 815},
		Term: 3, Index: 7, LogTerm: 3, Last: 8, EntryTerm: 3, Bytes: 5,
	}
	payload := raft.Payload{Entries: []raft.Entry{{Index: 8, Term: 3, Data: []byte("hello")}}}
	var buffer [256]byte
	frame := buffer[:wire.Encode(&message, &payload, buffer[:])]

	var received wire.Frame
	fmt.Println(received.Decode(frame) == wire.Intact)
	fmt.Printf("to server %d: %s\n", received.Message.To.ID, received.Payload.Entries[0].Data)
	frame[len(frame)-1]++
	fmt.Println(received.Decode(frame) == wire.Intact)
	// Output:
	// true
	// to server 2: hello
	// false
}
