// Sensor runs a fan on relay 0 while at least two of three boards report a high temperature, so that a single faulty
// sensor can neither start nor stop the fan. While a board is switched off, its last report still counts.
//
// Set $cluster to the cluster ID, as described in embedded/drivers/pico/README.md, and build the firmware:
//
//	embedded/tinygo/build -o sensor.uf2 -board pico \
//		-ldflags=-X=github.com/driftless-raft/driftless/embedded/drivers/pico.cluster=$cluster ./examples/sensor
//
// The same page shows how to build a copy in your own module. pico.go connects the program to the hardware, and
// host.go replaces the hardware in tests.
package main

import (
	"github.com/driftless-raft/driftless/embedded/application"
	"github.com/driftless-raft/driftless/raft"
)

const (
	measureInterval = 1_000_000_000 // one second, because a raft.Instant counts nanoseconds

	// Between these two temperatures a board keeps its report, so that noise does not switch the fan on and off.
	hotMillicelsius  = 35_000
	coolMillicelsius = 33_000

	fanRelay = 1 << 0 // the bit of relay 0
)

// The board has no heap, so the program and everything that it points to are package variables.
var (
	// hot is the replicated state: the last report of each of the members 1 to 3, with 1 for hot and 0 for cool.
	hot     [3]byte
	machine = application.BytesMachine{State: hot[:], Update: storeReport}
	program = application.Program{Machine: &machine, Task: task, Relays: relays}

	report    [2]byte      // this board's command: its index in hot, and then 1 or 0
	measureAt raft.Instant // when to measure the temperature next
)

func main() { run(&program) }

// storeReport applies a command. Applying the same report twice is harmless.
func storeReport(command []byte) {
	if len(command) == 2 && int(command[0]) < len(hot) {
		hot[command[0]] = command[1] & 1
	}
}

// relays returns the relays that the leader drives.
func relays() uint16 {
	if hot[0]+hot[1]+hot[2] >= 2 {
		return fanRelay
	}
	return 0
}

// task measures the temperature once a second. It submits a report only if the replicated state differs from that
// report, because each command wears the flash. The same comparison makes task repeat a report that was lost.
func task(now raft.Instant) raft.Instant {
	if now < measureAt {
		return measureAt
	}
	measureAt = now + measureInterval
	switch temperature := millicelsius(); {
	case temperature > hotMillicelsius:
		report[1] = 1
	case temperature < coolMillicelsius:
		report[1] = 0
	}
	index := byte(application.Self() - 1)
	report[0] = index
	if int(index) < len(hot) && hot[index] != report[1] {
		application.Submit(report[:])
	}
	return measureAt
}
