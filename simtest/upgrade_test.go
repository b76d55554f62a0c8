package simtest

import (
	"fmt"
	"io"
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A resettingCounter knows the command "reset" since version 2.
type resettingCounter struct {
	count               int
	version, resetNeeds uint32
}

func (*resettingCounter) Query([]byte) []byte { return nil }

func (c *resettingCounter) Snapshot() (func(io.Writer) error, func(), error) {
	return (&fileCounter{count: c.count}).Snapshot()
}

func (c *resettingCounter) Restore(from io.Reader) error {
	_, err := fmt.Fscan(from, &c.count)
	return err
}

func (c *resettingCounter) Apply(_ raft.Index, command []byte) []byte {
	if c.count++; string(command) == "reset" && c.version == 2 {
		c.count = 0
	}
	return nil
}

func (c *resettingCounter) Version() uint32 { return c.version }

func (c *resettingCounter) Needs(command []byte) uint32 {
	if string(command) == "reset" {
		return c.resetNeeds
	}
	return 1
}

// A resettingDatabase is a resettingCounter with a database. It can add noise to its snapshots, because real database
// files also contain more than their data.
type resettingDatabase struct {
	resettingCounter
	records               map[string][]byte
	noise, noisePerCommit int
}

func (d *resettingDatabase) Record(key string) ([]byte, error) { return d.records[key], nil }

func (d *resettingDatabase) Commit(key string, record []byte) error {
	d.records[key], d.noise = record, d.noise+d.noisePerCommit
	return nil
}

func (d *resettingDatabase) Snapshot() (func(io.Writer) error, func(), error) {
	text := fmt.Sprint(d.count, d.noise)
	return func(to io.Writer) error { _, err := io.WriteString(to, text); return err }, nil, nil
}

func (d *resettingDatabase) Restore(from io.Reader) error {
	_, err := fmt.Fscan(from, &d.count, new(int))
	return err
}

func TestAnUpgradeFailsUnlessBothVersionsHoldTheNewCommandBack(t *testing.T) {
	type upgrade struct {
		form  string
		needs [2]uint32
	}
	wanted := map[upgrade]string{{"memory", [2]uint32{1, 1}}: upgradeRule, {"database", [2]uint32{1, 1}}: upgradeRule}
	for _, form := range []string{"memory", "database", "noisy database"} {
		for needs, want := range map[[2]uint32]string{{2, 2}: "", {1, 2}: upgradeRule, {2, 1}: upgradeRule} {
			wanted[upgrade{form, needs}] = want
		}
	}
	// With noise, different snapshots do not prove different states, and the versions may legitimately disagree about a
	// command that both reject.
	wanted[upgrade{"noisy database", [2]uint32{2, 1}}] = ""
	for u, want := range wanted {
		version := func(n uint32) func() statemachine.Machine {
			return func() statemachine.Machine {
				d := &resettingDatabase{records: map[string][]byte{}}
				d.version, d.resetNeeds = n, u.needs[n-1]
				switch u.form {
				case "memory":
					return statemachine.Adapt(&d.resettingCounter)
				case "noisy database":
					d.noisePerCommit = 1
				}
				return statemachine.Adapt(d)
			}
		}
		s := Subject{Old: version(1), New: version(2), Next: func(c *Client) Operation {
			return Operation{Command: []byte([]string{"add", "reset"}[c.Draw(2)])}
		}}.withDefaults()
		got := ""
		for seed := range uint64(5) {
			if failure := s.try(seed).Failure; failure != nil {
				got = failure.Rule
			}
		}
		if got != want {
			t.Errorf("%+v: got %q, want %q", u, got, want)
		}
	}
}
