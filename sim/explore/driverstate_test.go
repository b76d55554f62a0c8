package explore

import (
	"strings"
	"testing"
)

func TestADecodedServerIsTheOneThatWasEncoded(t *testing.T) {
	u := explored(t, &Options{Nodes: 3, Elections: 1, Proposals: 1, Crashes: 1, Slow: 1})
	for id := uint32(1); int(id) <= u.servers.items.length; id++ {
		u.server.decode(u.servers.of(id))
		u.server.normalize()
		if again, fresh := u.servers.intern(u.server.encode()); fresh || again != id {
			t.Fatalf("state %d of a server is another when it has been decoded and normalized: %s", id, u.server.describe())
		}
	}
}

// explored is the state space after all states have been visited.
func explored(t *testing.T, o *Options) *stateSpace {
	t.Helper()
	o.Strategy = BreadthFirst
	u, first, err := newStateSpace(o)
	if err != nil {
		t.Fatal(err)
	}
	g := &limits{ctx: t.Context(), options: o, progress: func(uint64, uint64, int) {}}
	if r := newSearch(u, g).run(first); r.Violation != nil {
		t.Fatal(r.Violation.What, r.Violation.Path)
	}
	return u
}

func TestAFieldWithoutAPlaceIsNamed(t *testing.T) {
	if last := fieldRanges[fieldsMax-1]; last.from+last.count > driverStateWords {
		t.Fatalf("the fields take %d words of %d", last.from+last.count, driverStateWords)
	}
	defer func() {
		if said, is := recover().(string); !is || !strings.Contains(said, "field 250 has an element 1") {
			t.Errorf("it says %q", said)
		}
	}()
	new(driverState).Visit(250, 1, 1)
}
