package typed

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// An order is in its third version. Mode, Count, Lines and ID are of the first.
type order struct {
	Mode  string
	Count int
	Lines []orderLine

	Limit    *int                `json:",omitzero"`
	Note     string              `json:"note,omitempty"`
	Tags     []string            `json:",omitzero"`
	Due      time.Time           `json:",omitzero"`
	Options  struct{ Gift bool } `json:",omitzero"`
	Untagged int
	Comment  string `since:"3"` // Needs ignores it.
}

type orderLine struct {
	ID     int
	Urgent bool `json:",omitzero"` // since version 3
}

type orders struct{}

func (*orders) Apply(order) (int, error) { return 0, nil }
func (*orders) Query(int) (int, error)   { return 0, nil }
func (*orders) Version() uint32          { return 3 }

func (*orders) Needs(o order) uint32 {
	switch {
	case slices.ContainsFunc(o.Lines, func(l orderLine) bool { return l.Urgent }):
		return 3
	case o.Mode != "" && o.Mode != "fast", o.Limit != nil && *o.Limit != 0, o.Note != "", len(o.Tags) > 0,
		!o.Due.IsZero(), o.Options.Gift, o.Untagged != 0, o.Count == 1:
		return 2
	}
	return 1
}

var orderVersions = map[string]uint32{
	`{}`:                                        1,
	`{"Mode":"","Count":0,"Lines":null}`:        1,
	`{"Mode":"fast","Lines":[{"ID":0},{}]}`:     1,
	`{"Limit":null}`:                            2,
	`{"limit":0}`:                               2,
	`{"note":""}`:                               2,
	`{"Tags":[]}`:                               2,
	`{"Due":"0001-01-01T00:00:00Z"}`:            2,
	`{"Options":{}}`:                            2,
	`{"Options":{"Gift":false}}`:                2,
	`{"Untagged":0}`:                            2,
	`{"Comment":""}`:                            3,
	`{"Comment":"a"}`:                           3,
	`{"Limit":5,"Lines":[{},{"Urgent":false}]}`: 3,
}

func TestACommandNeedsTheVersionOfEachFieldThatItNames(t *testing.T) {
	m := New(&orders{})
	for range 2 { // The second round uses what the first has learnt.
		for command, want := range orderVersions {
			if got := m.Needs([]byte(command)); got != want {
				t.Errorf("%s: got %d, want %d", command, got, want)
			}
		}
	}
}

func FuzzTheFirstVersionReadsEachCommandThatNeedsNoMore(f *testing.F) {
	for command := range orderVersions {
		f.Add([]byte(command))
	}
	m := New(&orders{})
	f.Fuzz(func(t *testing.T, command []byte) {
		var first struct {
			Mode  string
			Count int
			Lines []struct{ ID int }
		}
		if err := decodeRequest(command, &first); m.Needs(command) == 1 && err != nil {
			t.Errorf("%s needs version 1, which says: %v", command, err)
		}
	})
}

type mistypedOrders struct{ orders }

func (*mistypedOrders) Needs(order) int { return 3 }

func TestALaterVersionWithAMistypedNeedsIsRefused(t *testing.T) {
	defer func() {
		if got, want := fmt.Sprint(recover()), "Needs(typed.order) uint32"; !strings.Contains(got, want) {
			t.Errorf("got %q, want a panic with %q", got, want)
		}
	}()
	New(&mistypedOrders{})
}
