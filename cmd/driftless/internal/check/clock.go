package check

import (
	"fmt"
	"io"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/platform"
)

type clockCommand struct {
	JSON bool `help:"Print one JSON object instead of a summary."`
}

// A clockReport is the output of `check clock`.
type clockReport struct {
	// The clock is known to run while the system is suspended. That says nothing about a paused virtual machine.
	CountsSuspendedTime bool             `json:"counts_suspended_time"`
	Machine             platform.Machine `json:"machine"`      // physical, virtual, or unknown
	Leases              bool             `json:"leases"`       // lease-reads works on this machine without trust-vm-clock
	Synchronized        bool             `json:"synchronized"` // NTP is known to correct the clock's rate
	// The correction of the clock's rate by its frequency and tick, in parts per million. Without NTP the drift is unknown.
	CorrectionPPM float64 `json:"correction_ppm"`
}

// Run checks the clock.
func (c *clockCommand) Run(s cli.Streams) error {
	r := checkClock()
	r.Machine = platform.ThisMachine()
	r.Leases = r.CountsSuspendedTime && r.Machine == platform.Physical
	return s.Print(c.JSON, r)
}

// WriteText writes the result for people.
func (r *clockReport) WriteText(out io.Writer) {
	if !r.CountsSuspendedTime {
		fmt.Fprint(out, "No: no clock here is known to keep running while the system is suspended.\n"+
			"Leave lease-reads off. Lease reads are then served as linearizable reads.\n")
		return
	}
	if r.Leases {
		fmt.Fprint(out, "Yes: the CPU reports no hypervisor, and the clock keeps running while the system is suspended.\n")
	} else {
		is := "is"
		if r.Machine == platform.Unknown {
			is = "may be"
		}
		fmt.Fprintf(out, "No: this %s a virtual machine, whose clock can stop while it is paused or migrated.\n"+
			"With lease-reads, servers here still ask a majority for each read. Set trust-vm-clock only\n"+
			"if the machine is never paused or migrated, or its clock is promised to count that time.\n", is)
	}
	if r.Synchronized {
		fmt.Fprintf(out, "\nA time service corrects the clock's rate by %.1f parts per million.\n", r.CorrectionPPM)
	} else {
		fmt.Fprint(out, "\nNo time service has synchronized the clock, so its drift is unknown. Leases need none.\n")
	}
	fmt.Fprintf(out, "Leases allow for clock-error (500 by default), plus the %d parts per million\n"+
		"by which a time service can slew the clock.\n", platform.MaxSlewPPM)
}
