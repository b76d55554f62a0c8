package typed_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/typed"
)

// A fragile state has every detail that a snapshot does not keep. Its responses reveal nothing.
type fragile struct {
	Hidden      int     `json:"-"`
	Zero        float64 `json:",omitzero"`
	Left, Right []int
	Local       time.Time
	Raw, NoRaw  json.RawMessage
	Private     pair
	Copied      string
}

// A pair has a private nil slice, which it decodes as an empty one.
type pair struct{ items []int }

func (p pair) MarshalText() ([]byte, error) { return []byte(strconv.Itoa(len(p.items))), nil }
func (p *pair) UnmarshalText([]byte) error  { p.items = []int{}; return nil }

// details are the ways in which Apply can depend on a detail.
var details = map[string]func(f *fragile) any{
	"a hidden field":          func(f *fragile) any { return f.Hidden },
	"a negative zero":         func(f *fragile) any { return math.Signbit(f.Zero) },
	"a shared array":          func(f *fragile) any { f.Left[0]++; return nil },
	"a capacity":              func(f *fragile) any { return cap(f.Left) },
	"the local zone":          func(f *fragile) any { return f.Local.Location() == time.Local },
	"the bytes of a message":  func(f *fragile) any { return len(f.Raw) },
	"a nil message":           func(f *fragile) any { return f.NoRaw == nil },
	"nil in a private detail": func(f *fragile) any { return f.Private.items == nil },
}

func (f *fragile) Apply(command string) (bool, error) {
	if command == "fill" {
		shared := make([]int, 1, 100)
		*f = fragile{Hidden: 1, Zero: math.Copysign(0, -1), Left: shared, Right: shared, Local: time.Unix(1e9, 0), Raw: []byte("[ ]")}
	} else if read := details[command]; read != nil {
		f.Copied = fmt.Sprint(read(f))
	}
	return true, nil
}

func (f *fragile) Query(struct{}) (string, error) { return f.Copied, nil }

type fragileCluster struct {
	*memcluster.Cluster[*service.Service]

	loaded raft.ID // This server has loaded the filled state from a snapshot, and the others have not.
}

func startFragileCluster(t *testing.T, newMachine func() *typed.Machine) fragileCluster {
	t.Helper()
	c := fragileCluster{Cluster: memcluster.New(t, 3, func(_ raft.ID, clients net.Listener, own server.Config) (*service.Service, error) {
		return service.New(&service.Config{Listener: clients, Server: own, Machine: newMachine()})
	})}
	c.Start()
	c.Bootstrap(memcluster.ID)
	return c
}

func withFragileCluster(t *testing.T, test func(c fragileCluster)) {
	t.Helper()
	virtualtime.Test(t, func(t *testing.T) {
		c := startFragileCluster(t, func() *typed.Machine { return typed.New(new(fragile)) })
		c.loaded = c.Follower()
		c.apply("fill")
		time.Sleep(time.Second)
		if err := c.Services[c.loaded].Server().Compact(c.Ctx); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		c.Restart(c.loaded)
		test(c)
	})
}

func (c fragileCluster) apply(command string) {
	ctx, cancel := context.WithTimeout(c.Context(), time.Minute)
	defer cancel()
	if _, err := c.Services[c.loaded%3+1].Apply(ctx, fmt.Appendf(nil, "%q", command)); err != nil {
		c.Error(err)
	}
}

// expectStopped waits, and then expects exactly the given servers to have stopped because they have diverged.
func (c fragileCluster) expectStopped(after time.Duration, want ...raft.ID) {
	c.Helper()
	time.Sleep(after)
	var got []raft.ID
	for id := raft.ID(1); id <= 3; id++ {
		s := c.Services[id].Server()
		if _, err := s.Status(c.Context()); err != nil && errors.Is(s.Wait(), server.ErrDiverged) {
			got = append(got, id)
		}
	}
	if !slices.Equal(got, want) {
		c.Fatalf("got the diverged servers %v, want %v", got, want)
	}
}

func TestAServerStopsIfItsStateComesToDependOnWhatASnapshotHasLost(t *testing.T) {
	for detail := range details {
		t.Run(detail, func(t *testing.T) {
			withFragileCluster(t, func(c fragileCluster) {
				c.apply(detail)
				c.expectStopped(8*time.Second, c.loaded)
				_ = c.Services[c.loaded].Close(c.Ctx) // It returns why the server has stopped.
				c.Start(c.loaded)
				c.expectStopped(3*time.Second, c.loaded)
			})
		})
	}
}

func TestWhatASnapshotHasLostStopsNoServerIfNothingDependsOnIt(t *testing.T) {
	withFragileCluster(t, func(c fragileCluster) {
		for range 60 {
			c.apply("nothing")
			c.expectStopped(time.Minute)
		}
	})
}

func TestTheStatesOfAClusterThatIsNeverIdleAreComparedToo(t *testing.T) {
	withFragileCluster(t, func(c fragileCluster) {
		c.apply("a hidden field")
		var writers sync.WaitGroup
		for range 128 {
			writers.Go(func() {
				for range 128 {
					c.apply("nothing")
				}
			})
		}
		writers.Wait()
		for range 4 {
			c.apply("nothing")
			time.Sleep(time.Second)
		}
		c.expectStopped(0, c.loaded)
	})
}

func TestWhatACommandOmitsIsZeroWhateverCameBefore(t *testing.T) {
	type parts struct {
		Absent int
		Pair   [2]int
		Inner  struct{ Value int }
	}
	m := typed.New(new(Box[parts]))
	m.Apply(1, []byte(`{"Value":{"Absent":1,"Pair":[1,1],"Inner":{"Value":1}}}`))
	got, err := typed.Decode[parts](m.Apply(2, []byte(`{"Value":{"Pair":[2],"Inner":null}}`)))
	if want := (parts{Pair: [2]int{2}}); got != want || err != nil {
		t.Errorf("got %v and %v, want %v", got, err, want)
	}
}
