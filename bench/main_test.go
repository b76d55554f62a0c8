package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/bench/servers"
)

func TestEveryLineOfTheJSONHasTheWholeComparison(t *testing.T) {
	var out bytes.Buffer
	if err := run([]string{"core", "--json", "--rounds", "1", "--slice", "1ms"}, &out); err != nil {
		t.Fatal(err)
	}
	lines := 0
	for decoder := json.NewDecoder(&out); decoder.More(); lines++ {
		var line map[string]any
		if err := decoder.Decode(&line); err != nil {
			t.Fatal(err)
		}
		for _, field := range []string{"ours_ns", "theirs_ns", "ratio", "theirs_allocs"} {
			if number, _ := line[field].(float64); number <= 0 {
				t.Errorf("%v: %s is %v", line["name"], field, line[field])
			}
		}
		if line["ours_allocs"] != 0.0 {
			t.Errorf("%v: ours allocates %v times", line["name"], line["ours_allocs"])
		}
		if line["theirs"] == "" {
			t.Errorf("%v: theirs has no name", line["name"])
		}
	}
	if lines != len(coreComparisons()) {
		t.Errorf("%d lines for %d comparisons", lines, len(coreComparisons()))
	}
}

// TestMain lets this program be a node, as the command does.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "node" {
		if err := run(os.Args[1:], os.Stdout); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	os.Exit(m.Run())
}

func TestEverySystemDoesTheSameWorkAndItsRatiosAreDrawn(t *testing.T) {
	var out bytes.Buffer
	plot := filepath.Join(t.TempDir(), "ratios.svg")
	if err := run([]string{"cluster", "--json", "--quick", "--systems", ".", "--only", "^half reads of 128 B, 64 ", "--plot", plot}, &out); err != nil {
		t.Fatal(err)
	}
	decoder := json.NewDecoder(&out)
	var floor servers.Floor
	if err := decoder.Decode(&floor); err != nil || floor.Syncs <= 0 || floor.Echo <= 0 {
		t.Errorf("the floor is %+v, %v", floor, err)
	}
	systems := map[string]bool{}
	for decoder.More() {
		var r servers.Result
		if err := decoder.Decode(&r); err != nil {
			t.Fatal(err)
		}
		systems[r.System] = true
		if r.Ratio <= 0 || r.P50 <= 0 || r.P50 > r.P99 || r.P99 > r.P999 {
			t.Errorf("%+v", r)
		}
	}
	if len(systems) != 7 {
		t.Errorf("there are results of %v", systems)
	}
	if drawn, err := os.ReadFile(plot); err != nil || !bytes.Contains(drawn, []byte("<svg")) {
		t.Errorf("no picture was drawn: %v", err)
	}
}

func TestAccessRulesAreComparedWithNone(t *testing.T) {
	var out bytes.Buffer
	err := run([]string{"cluster", "--access", "--quick", "--only", "half.*, 64 ", "--dir", t.TempDir()}, &out)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"1.00  driftless, no rules\n", "driftless, 1000 rules\n", "driftless, 10000 rules\n"} {
		if got := out.String(); !strings.Contains(got, want) {
			t.Errorf("got\n%s\nwant a line that ends in %q", got, want)
		}
	}
}

func TestLibrariesAreComparedInTheLeadersProcess(t *testing.T) {
	var out bytes.Buffer
	err := run([]string{"cluster", "--in-process", "--json", "--quick", "--only", ", 64 ", "--dir", t.TempDir()}, &out)
	if errors.Is(err, servers.ErrNoLibraft) && os.Getenv("CI") != "true" {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	decoder, lines := json.NewDecoder(&out), 0
	if err := decoder.Decode(&servers.Floor{}); err != nil {
		t.Fatal(err)
	}
	for ; decoder.More(); lines++ {
		var r servers.Result
		if err := decoder.Decode(&r); err != nil {
			t.Fatal(err)
		}
		if r.Second <= 0 || r.P50 <= 0 || r.P50 > r.P99 || r.P99 > r.P999 || r.CPU <= 0 {
			t.Errorf("%+v", r)
		}
	}
	if lines != 2 {
		t.Errorf("there are %d results", lines)
	}
}

func TestTheMemoryOfBothSystemsIsMeasured(t *testing.T) {
	var out bytes.Buffer
	if err := run([]string{"memory", "--json", "--keys", "5000", "--dir", t.TempDir()}, &out); err != nil {
		t.Fatal(err)
	}
	systems := 0
	for decoder := json.NewDecoder(&out); decoder.More(); systems++ {
		var f servers.Footprint
		if err := decoder.Decode(&f); err != nil {
			t.Fatal(err)
		}
		data := int64(f.Keys * (f.KeyBytes + f.ValueBytes))
		if f.Live < data/2 || f.Files <= 0 || f.Resident < f.Files+f.Live || f.Peak < f.Live || f.FirstRead <= 0 || f.StartupTime <= 0 {
			t.Errorf("%+v", f)
		}
	}
	if systems != 2 {
		t.Errorf("there are results of %d systems", systems)
	}
}

func TestLatenciesAreOfEveryWriteThatWasDue(t *testing.T) {
	var out bytes.Buffer
	if err := run([]string{"tail", "--json", "--keys", "1000", "--for", "4s", "--rate", "100", "--dir", t.TempDir()}, &out); err != nil {
		t.Fatal(err)
	}
	parts := 0
	for decoder := json.NewDecoder(&out); decoder.More(); parts++ {
		var tail servers.Tail
		if err := decoder.Decode(&tail); err != nil {
			t.Fatal(err)
		}
		if tail.Part == "whole" && (tail.Writes != 400 || tail.P50 <= 0) || tail.P50 > tail.P99 || tail.P99 > tail.P999 || tail.P999 > tail.Worst {
			t.Errorf("%+v", tail)
		}
	}
	if parts != 4 { // calm and whole, of both: these are too few writes for a snapshot
		t.Errorf("there are %d results", parts)
	}
}

func TestEverySystemTakesWritesAgainAfterEachLossOfItsLeader(t *testing.T) {
	var out bytes.Buffer
	if err := run([]string{"failover", "--json", "--rounds=2", "--peer-rounds=1", "--dir", t.TempDir()}, &out); err != nil {
		t.Fatal(err)
	}
	rounds, lines := map[string]int{"driftless": 2, "etcd": 1, "hashicorp/raft": 1}, 0
	for decoder := json.NewDecoder(&out); decoder.More(); lines++ {
		var r servers.FailoverResult
		if err := decoder.Decode(&r); err != nil {
			t.Fatal(err)
		}
		if r.Rounds != rounds[r.System] || r.Median <= 0 || r.Median > r.P95 || r.P95 > r.Worst {
			t.Errorf("%+v", r)
		}
	}
	if lines != 9 {
		t.Errorf("there are %d results of three systems and three kinds", lines)
	}
}

func TestTheFleetsOfBothSystemsBecomeCurrentAfterEachEvent(t *testing.T) {
	// The holders get one event only, because each event waits for their next renewal.
	for load, events := range map[string]string{"watchers": "pause,crash,restart,outage", "holders": "crash"} {
		for _, system := range []string{"driftless", "etcd"} {
			t.Run(load+" of "+system, func(t *testing.T) {
				t.Parallel()
				var out bytes.Buffer
				args := strings.Fields("fleet --json --watchers 3 --holders 3 --idle 50ms --pause 50ms --outage 50ms --restart-wait 50ms --settle 0")
				err := run(append(args, "--systems", system, "--loads", load, "--events", events, "--dir", t.TempDir()), &out)
				var r servers.FleetResult
				if err := errors.Join(err, json.Unmarshal(out.Bytes(), &r)); err != nil {
					t.Fatal(err)
				}
				var recovered []string
				for _, e := range r.Events {
					if e.Current != nil && e.Stale == 0 {
						recovered = append(recovered, e.Event)
					}
				}
				if got := strings.Join(recovered, ","); got != events {
					t.Errorf("got recoveries from %q, want from %q, in %s", got, events, &out)
				}
			})
		}
	}
}

func TestBadUsageIsRefused(t *testing.T) {
	for _, args := range [][]string{
		{},
		{"server"},
		{"core", "more"},
		{"core", "--rounds", "0"},
		{"core", "--slice", "-1s"},
		{"core", "--only", "("},
		{"cluster", "more"},
		{"cluster", "--rounds", "0"},
		{"cluster", "--systems", "("},
		{"failover", "more"},
		{"failover", "--servers", "2"},
		{"failover", "--rounds", "0"},
		{"failover", "--peer-rounds", "-1"},
		{"failover", "--kinds", "crash,flood"},
		{"failover", "--systems", "("},
		{"fleet", "more"},
		{"fleet", "--watchers", "0"},
		{"fleet", "--idle", "0s"},
		{"fleet", "--loads", "readers"},
		{"fleet", "--events", "pause,flood"},
		{"fleet", "--systems", "("},
		{"fleet", "--systems", "zookeeper"},
		{"memory", "more"},
		{"memory", "--keys", "0"},
		{"tail", "more"},
		{"tail", "--keys", "20000001"},
		{"tail", "--for", "0"},
		{"tail", "--rate", "NaN"},
		{"node"},
	} {
		if err := run(args, &bytes.Buffer{}); err == nil {
			t.Errorf("%q was accepted", args)
		}
	}
}

func TestEverySystemMakesProgressInEachComparison(t *testing.T) {
	for line, want := range map[string]int{"jobs --only transactions|2.contenders|bbolt": 6, "degraded --only away": 3} {
		var out bytes.Buffer
		if err := run(append(strings.Fields(line), "--json", "--rounds=1", "--slice=1s", "--dir", t.TempDir()), &out); err != nil {
			t.Fatal(err)
		}
		if got := regexp.MustCompile(`erSecond":[1-9]`).FindAll(out.Bytes(), -1); len(got) != want {
			t.Errorf("%s: got %s, want %d rates above 0", line, &out, want)
		}
	}
}
