package typed_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/typed"
)

// A day has a private time, and takes two zones for different even if they have the same offset.
type day struct{ start time.Time }

func (d day) MarshalText() ([]byte, error)     { return d.start.MarshalText() }
func (d *day) UnmarshalText(text []byte) error { return d.start.UnmarshalText(text) }
func (d day) Equal(other day) bool             { return d == other }

// A calendar has a time in each kind of place.
type calendar struct {
	Plain   time.Time
	Pointer *time.Time
	List    []time.Time
	ByName  map[string][1]time.Time
	Private day
}

func (c *calendar) Apply(command calendar) (bool, error) { *c = command; return true, nil }

// Query returns the end of a hold of seven days from each time.
func (c *calendar) Query(struct{}) (ends []string, _ error) {
	for _, at := range []time.Time{c.Plain, *c.Pointer, c.List[0], c.ByName["a"][0], c.Private.start} {
		ends = append(ends, at.AddDate(0, 0, 7).Format(time.RFC3339+" MST"))
	}
	return ends, nil
}

// The test repeats itself in a process for each zone, because changing time.Local would race with other goroutines.
func TestServersInAllZonesComputeTheSameDatesAlsoAfterALoad(t *testing.T) {
	for offset, end := range map[string]string{"+01:00": "+01:00 +0100", "+00:00": "Z UTC", "Z": "Z UTC"} {
		at := "2027-03-25T12:00:00" + offset
		applied, loaded := typed.New(new(calendar)), typed.New(new(calendar))
		response := applied.Apply(1, fmt.Appendf(nil, `{"Plain":%q,"Pointer":%[1]q,"List":[%[1]q],"ByName":{"a":[%[1]q]},"Private":%q}`,
			at, strings.Replace(at, "+00:00", "Z", 1)))
		damage := loaded.Load(save(applied))
		want := fmt.Sprintf(`{"result":[%q,%[1]q,%[1]q,%[1]q,%[1]q]}`, "2027-04-01T12:00:00"+end)
		for _, m := range []*typed.Machine{applied, loaded} {
			if got := string(m.Query([]byte("{}"))); got != want {
				t.Errorf("%s: got %s after %s and %v, want %s", offset, got, response, damage, want)
			}
		}
	}
	if os.Getenv("TYPED_TEST_HAS_ZONE") != "" {
		return
	}
	for _, zone := range []string{"UTC", "Europe/Berlin", "Europe/London"} {
		again := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		again.Env = append(os.Environ(), "TZ="+zone, "TYPED_TEST_HAS_ZONE=1", "GORACE=atexit_sleep_ms=0")
		if output, err := again.CombinedOutput(); err != nil {
			t.Errorf("in %s: got %v, want success:\n%s", zone, err, output)
		}
	}
}

// A guarded total locks its private mutex in its own encoding.
type guarded struct {
	mutex sync.Mutex
	total int
}

func (g *guarded) MarshalJSON() ([]byte, error) {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	return json.Marshal(g.total)
}

func (g *guarded) UnmarshalJSON(text []byte) error {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	return json.Unmarshal(text, &g.total)
}

type lockedTotal struct {
	sync.Mutex `json:"-"`

	Readers sync.RWMutex  `json:"-"`
	Pointer *sync.Mutex   `json:"-"`
	Shards  [2]sync.Mutex `json:"-"`
	Cached  int           `json:"-"`
	Total   int           `json:",omitzero"`
}

// expectLoadWaits loads an empty state while a request handler holds a mutex of the state, whose total is 1.
func expectLoadWaits[T any](t *testing.T, state *Box[T], mutex sync.Locker, total func() int) {
	t.Helper()
	m, snapshot := typed.New(state), save(typed.New(new(Box[T])))
	mutex.Lock()
	loaded := make(chan statemachine.Damage)
	go func() { loaded <- m.Load(snapshot) }()
	for range 1000 { // Virtual time would stand still while Load waits for a mutex.
		runtime.Gosched()
	}
	before := total()
	mutex.Unlock()
	if damage := <-loaded; before != 1 || damage != statemachine.Intact || total() != 0 {
		t.Errorf("got the total %d under the mutex, and %d after %v, want 1 and 0", before, total(), damage)
	}
}

func TestLoadWaitsForEachMutexOfTheStateAndLeavesItInPlace(t *testing.T) {
	for i := range 5 {
		state := &Box[lockedTotal]{lockedTotal{Pointer: new(sync.Mutex), Cached: 1, Total: 1}}
		book := &state.Value
		if i == 4 {
			book.Pointer = &book.Mutex
		}
		pointer := book.Pointer
		mutex := []sync.Locker{book, book.Readers.RLocker(), pointer, &book.Shards[1], pointer}[i]
		expectLoadWaits(t, state, mutex, func() int { return book.Total })
		if book.Pointer != pointer || book.Cached != 0 {
			t.Errorf("got the mutex %p and the cache %d, want %p and 0", book.Pointer, book.Cached, pointer)
		}
	}
}

func TestLoadWaitsForAMutexThatAnUnmarshallingMethodLocksItself(t *testing.T) {
	state := &Box[guarded]{guarded{total: 1}}
	expectLoadWaits(t, state, &state.Value.mutex, func() int { return state.Value.total })
}
