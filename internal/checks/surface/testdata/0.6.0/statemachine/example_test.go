package statemachine_test

import (
	"encoding/binary"
	"fmt"
	"strconv"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A machine goes on where another has saved its state, unless the snapshot is damaged.
func Example() {
	var one, other counter
	one.Apply(1, []byte("add"))
	fmt.Printf("one: %s\n", one.Apply(2, []byte("add")))

	snapshot := make([]byte, one.SnapshotBytes())
	one.Save(snapshot)
	fmt.Println(other.Load(snapshot) == statemachine.Intact)
	fmt.Printf("other: %s\n", other.Apply(3, []byte("add")))

	snapshot[len(snapshot)-1]++
	fmt.Println(other.Load(snapshot) == statemachine.Intact)
	// Output:
	// one: 2
	// true
	// other: 3
	// false
}

// A counter is a machine to which every command adds one.
type counter struct{ value uint64 }

func (c *counter) Apply(raft.Index, []byte) []byte {
	c.value++
	return c.Query(nil)
}

func (c *counter) Query([]byte) []byte { return strconv.AppendUint(nil, c.value, 10) }

// counted is the frame around what a counter saves: 8 bytes.
var counted = statemachine.Format{Name: [4]byte{'c', 'o', 'u', 'n'}, Version: 1}

func (*counter) SnapshotBytes() int { return statemachine.FrameBytes + 8 }

func (c *counter) Save(into []byte) int {
	body := counted.Frame(into, 8)
	if body == nil {
		return 0
	}
	binary.LittleEndian.PutUint64(body, c.value)
	return counted.Seal(into, 8)
}

func (c *counter) Load(from []byte) statemachine.Damage {
	body, damage := counted.Open(from)
	switch {
	case damage != statemachine.Intact:
		return damage
	case len(body) != 8:
		return statemachine.Contradictory
	}
	c.value = binary.LittleEndian.Uint64(body)
	return statemachine.Intact
}
