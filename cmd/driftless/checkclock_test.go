package main

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
)

func TestCheckClockDoesNotApproveAVirtualMachine(t *testing.T) {
	t.Parallel()
	if cpuinfo, _ := os.ReadFile("/proc/cpuinfo"); !strings.Contains(string(cpuinfo), " hypervisor") {
		t.Skip("it takes a virtual machine with Linux")
	}
	var report, text strings.Builder
	if err := (&clockCommand{JSON: true}).Run(streams{out: &report}); err != nil {
		t.Fatal(err)
	}
	var said struct{ Leases bool }
	if err := json.Unmarshal([]byte(report.String()), &said); err != nil || said.Leases {
		t.Errorf("the report is %s, %v", &report, err)
	}
	if err := (&clockCommand{}).Run(streams{out: &text}); err != nil || !strings.HasPrefix(text.String(), "No: this is a virtual machine") {
		t.Errorf("the summary is %s, %v", &text, err)
	}
}
