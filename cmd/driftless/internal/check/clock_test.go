package check

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/platform"
)

func TestCheckClockDoesNotApproveAVirtualMachine(t *testing.T) {
	t.Parallel()
	if cpuinfo, _ := os.ReadFile("/proc/cpuinfo"); !strings.Contains(string(cpuinfo), " hypervisor") {
		t.Skip("it takes a virtual machine with Linux")
	}
	var report, text strings.Builder
	if err := (&clockCommand{JSON: true}).Run(cli.Streams{Out: &report}); err != nil {
		t.Fatal(err)
	}
	var said struct{ Leases bool }
	if err := json.Unmarshal([]byte(report.String()), &said); err != nil || said.Leases {
		t.Errorf("the report is %s, %v", &report, err)
	}
	if err := (&clockCommand{}).Run(cli.Streams{Out: &text}); err != nil || !strings.HasPrefix(text.String(), "No: this is a virtual machine") {
		t.Errorf("the summary is %s, %v", &text, err)
	}
}

func TestCheckClockSaysThatAnUnknownMachineMayBeVirtual(t *testing.T) {
	var out strings.Builder
	(&clockReport{CountsSuspendedTime: true, Machine: platform.Unknown}).WriteText(&out)
	if got, want := out.String(), "this may be a virtual machine"; !strings.Contains(got, want) {
		t.Errorf("got %q, want it to contain %q", got, want)
	}
}
