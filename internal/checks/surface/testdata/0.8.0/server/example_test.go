package server_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine"
)

// A cluster of one server counts commands.
func Example() {
	ctx := context.Background()
	directory, err := os.MkdirTemp("", "driftless")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(directory)
	machine := new(counter)
	s, err := server.New(&server.Config{
		Directory:       directory,
		ElectionTimeout: 50 * time.Millisecond, // enough where there are no peers
	}, machine)
	if err != nil {
		panic(err)
	}
	defer s.Close(ctx)

	self := raft.Member{ID: 1, Incarnation: 4711}                                           // a random number, as is the cluster's
	initial := raft.Configuration{Members: [raft.MaxMembers]raft.Member{self}, Voters: 0b1} // one bit for each member
	if err := s.Bootstrap(ctx, &raft.Identity{Cluster: 1234, Self: self}, &initial); err != nil {
		panic(err)
	}
	if _, err := s.Applied(ctx, 0); err != nil { // The first entry is that of the first leader.
		panic(err)
	}

	response, err := s.Propose(ctx, []byte("add"))
	fmt.Printf("%s %v\n", response, err)
	var value uint64
	err = s.Read(ctx, raft.Linearizable, func() { value = machine.value })
	fmt.Println(value, err)
	// Output:
	// counted <nil>
	// 1 <nil>
}

// A counter is the replicated state: each command adds one.
type counter struct{ value uint64 }

func (c *counter) Apply(raft.Index, []byte) []byte {
	c.value++
	return []byte("counted")
}

func (*counter) Query([]byte) []byte { return nil } // Read looks at the value itself

func (*counter) SnapshotBytes() int { return 8 }

func (c *counter) Save(into []byte) int {
	length, _ := binary.Encode(into, binary.LittleEndian, c.value) // 0 if it does not fit
	return length
}

func (c *counter) Load(from []byte) statemachine.Damage {
	if len(from) != 8 {
		return statemachine.Truncated
	}
	c.value = binary.LittleEndian.Uint64(from)
	return statemachine.Intact
}
