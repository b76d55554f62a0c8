package platform

import (
	"os"
	"slices"
	"strings"
)

// MaxSlewPPM is by how much a time service can change the rate of Linux's clocks, CLOCK_BOOTTIME included, in parts per
// million. It is the sum of the limits of adjtimex(2):
//
//   - 100,000 by the length of the tick, which chrony uses, by default up to 83,333;
//   - 125,000 by the phase-locked loop, which systemd-timesyncd and ntpd use: a quarter of an offset of 0.5 s in a second;
//   - 500 by the frequency, and 500 by adjtime(3).
//
// Only a kernel that follows a pulse-per-second signal itself can slew faster.
// CLOCK_MONOTONIC_RAW is not slewed, but stops during a suspend, and a leader can't know that its voters use it.
const MaxSlewPPM = 226_000

// A Machine says whether the system runs under a hypervisor. The clock of a virtual machine may stop while it is paused
// or migrated, and nothing in the machine shows that reliably.
type Machine string

// The kinds of machines.
const (
	Physical Machine = "physical"
	Virtual  Machine = "virtual"
	Unknown  Machine = "unknown" // Only x86 CPUs report a hypervisor, and that is read only on Linux.
)

// ThisMachine reports whether this machine is virtual, according to the CPU's hypervisor flag.
func ThisMachine() Machine {
	cpuinfo, _ := os.ReadFile("/proc/cpuinfo") // without it the machine is unknown
	return machineOf(string(cpuinfo))
}

func machineOf(cpuinfo string) Machine {
	for line := range strings.Lines(cpuinfo) {
		name, value, _ := strings.Cut(line, ":")
		if strings.TrimSpace(name) != "flags" {
			continue
		}
		if slices.Contains(strings.Fields(value), "hypervisor") {
			return Virtual
		}
		return Physical
	}
	return Unknown
}
