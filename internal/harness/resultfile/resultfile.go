// Package resultfile reads and writes the files in contract/results.
//
// A file lists only the scenarios that do not hold. Its last line has a hash of the other scenarios' names, so a
// scenario that was added or renamed since the run does not count as holding.
package resultfile

import (
	"crypto/sha256"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/contract"
)

const holds = " | holds\n"

func format(r contract.Results) string {
	var listed, holding []string
	for line := range strings.Lines(r.String()) {
		if strings.HasSuffix(line, holds) {
			holding = append(holding, line)
		} else {
			listed = append(listed, line)
		}
	}
	slices.Sort(holding)
	hash := sha256.Sum256([]byte(strings.Join(holding, "")))
	return fmt.Sprintf("%sthe other %d scenarios hold | %x\n", strings.Join(listed, ""), len(holding), hash[:8])
}

// Read returns the outcome of every scenario. It fails unless the file is from a run of exactly today's scenarios.
func Read(file string) (contract.Results, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return contract.Results{}, err
	}
	var unlisted strings.Builder
	for _, scenario := range contract.Scenarios() {
		if !strings.Contains(string(text), "\n"+scenario.Name+" | ") {
			unlisted.WriteString(scenario.Name + holds)
		}
	}
	r, err := contract.ParseResults(string(text) + unlisted.String())
	if err == nil && format(r) != string(text) {
		err = fmt.Errorf("%s is not from a run of today's scenarios: run its implementation's test with -update", file)
	}
	return r, err
}

// Compare compares results with a file. If update is set, it writes the file instead.
func Compare(r contract.Results, file string, update bool) error {
	if update {
		return os.WriteFile(file, []byte(format(r)), 0o644)
	}
	stored, err := Read(file)
	if err != nil {
		return err
	}
	if got, want := format(r), format(stored); got != want {
		return fmt.Errorf("%s is stale: run this test with -update\ngot:\n%swant:\n%s", file, got, want)
	}
	return nil
}
