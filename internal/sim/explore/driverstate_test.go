package explore

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

func TestAServersStateSurvivesDecodingAndEncoding(t *testing.T) {
	space := explored(t, &Options{Nodes: 3, Elections: 1, Proposals: 1, Crashes: 1, Slow: 1})
	for id := uint32(1); int(id) <= space.servers.items.length; id++ {
		space.server.decode(space.servers.of(id))
		space.server.normalize()
		if again, fresh := space.servers.intern(space.server.encode()); fresh || again != id {
			t.Fatalf("state %d of a server is another when it has been decoded and normalized: %s", id, space.server.describe())
		}
	}
}

// explored returns the state space after a complete search.
func explored(t *testing.T, o *Options) *stateSpace {
	t.Helper()
	o.Strategy = BreadthFirst
	space, first, err := newStateSpace(o)
	if err != nil {
		t.Fatal(err)
	}
	l := &limits{ctx: t.Context(), options: o, progress: func(uint64, uint64, int) {}}
	if r := newSearch(space, l).run(first); r.Violation != nil {
		t.Fatal(r.Violation.What, r.Violation.Path)
	}
	return space
}

func TestAFieldWithTooManyElementsPanicsWithItsNumber(t *testing.T) {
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

// A fieldCensus counts the elements of each field. It gives every queue one element, so that none stays hidden.
type fieldCensus map[int]int

func (c fieldCensus) Visit(field, _ int, _ uint64) uint64 {
	c[field]++
	return 1
}

// knownFields returns the fields that the explorer renames, normalizes, or may compare unchanged.
func knownFields() []int {
	normalized := []int{
		fieldReleasedBytes, fieldTotalBytes, fieldCompactionWrite, fieldIssued, fieldPersisted, fieldHardStateWrite,
		fieldRound, fieldConfirmed, fieldReadRequest, fieldReadAnswered, fieldNow, fieldNoVoteBefore,
		fieldLeaderContact, fieldElection, fieldHeartbeat, fieldTransfer, fieldPendingSince, fieldRoundStart,
		fieldRequestedAt, fieldFreshAt, fieldTimeout, fieldForced, fieldRetrying, fieldUncommittedTotal,
		fieldWritesNumber, fieldDurable, fieldWantsSnapshot,
	}
	asTheyAre := [][2]int{
		{0, 5}, {8, 8}, {80, 81}, {83, 83}, {96, 96}, // settings
		{16, 25}, {88, 89}, {160, 164}, {166, 166}, {168, 168}, // indexes, terms and their queues
		{32, 32}, {35, 35}, {92, 93}, {97, 97}, {99, 107}, // the cluster, the round of a removal, the role and flags
		{95, 95}, {109, 109}, // the turn after a hint, and whether the leader has leases
		{34, 34}, {94, 94}, {136, 140}, {148, 152}, // snapshots
		{224, 224}, {226, 227}, {229, 230}, // the fields of the driver
	}
	known := slices.Concat(normalized, fieldsBySlot)
	for _, ends := range slices.Concat(asTheyAre, fieldsSlots, [][2]int{fieldsMember}) {
		for field := ends[0]; field <= ends[1]; field++ {
			known = append(known, field)
		}
	}
	slices.Sort(known)
	return known
}

func TestTheExplorerKnowsEveryFieldOfTheCore(t *testing.T) {
	census := fieldCensus{}
	new(raft.Driver).Fields(census)
	if got, want := slices.Sorted(maps.Keys(census)), knownFields(); !slices.Equal(got, want) {
		t.Errorf("the core has the fields\n%v, want\n%v: the package comment says what a new one needs", got, want)
	}
}

func TestEveryFieldOfASlotMovesWithItsServer(t *testing.T) {
	census := fieldCensus{}
	new(raft.Driver).Fields(census)
	for field, elements := range census {
		if got, want := slices.Contains(fieldsBySlot, field), elements > 1; got != want {
			t.Errorf("field %d, with %d elements, is in fieldsBySlot: got %t, want %t", field, elements, got, want)
		}
	}
}
