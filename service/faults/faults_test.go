//go:build linux

package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

func TestNoAcknowledgedChangeIsLostUnderFaults(t *testing.T) {
	slow.Test(t)
	arguments := []string{
		"--json", "--timeout=200ms", "--troubles=9", "--kills=3",
		"--only=leader_killed,follower_stopped,leader_cut_off,leader_dumb,dead_replaced,dead_removed,restored,spoiled_entry,old_disk_others_behind",
	}
	if *faults == "all" {
		arguments = []string{"--json", "--servers=5", fmt.Sprintf("--troubles=%d", len(faultTypes))}
	} else if testing.Short() {
		t.Skip("it takes real time")
	}
	var out bytes.Buffer
	code := run(arguments, &out, os.Stderr)
	t.Log(out.String())
	var r report
	if err := json.Unmarshal(out.Bytes(), &r); err != nil || code != verdict.ExitPassed || r.Operations == 0 || r.Replayed == 0 {
		t.Errorf("exit code %d, %v", code, err)
	}
}
