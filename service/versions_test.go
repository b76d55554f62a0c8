package service_test

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/typed"
)

// All three founders run the same program. The third is slow to start, and the first leader is restarted before that.
func TestANewClusterGetsItsReleaseThoughItsFirstLeaderChanges(t *testing.T) {
	fixtures.WithServices(t, 3, nil, func(c *fixtures.Cluster) {
		members := []*api.Member{{Id: 1, Incarnation: 101}, {Id: 2, Incarnation: 102}, {Id: 3, Incarnation: 103}}
		found := func(id raft.ID) {
			c.Start(id)
			request := &api.BootstrapRequest{Cluster: memcluster.ID, Id: uint32(id), Members: members}
			expect.Success(c, expect.ErrOf(c.Services[id].Cluster().Bootstrap(c.Ctx, request)))
		}
		found(1)
		found(2)
		first := c.Leader()
		time.Sleep(time.Second)
		c.Restart(first)
		time.Sleep(5 * time.Second)
		found(3)
		time.Sleep(time.Minute)
		_, err := c.NewClient().Transact(fixtures.WithTimeout(c, 10*time.Second), nil, client.Change{Key: "a"})
		if now := c.Status(c.Leader()); err != nil || now.FeatureLevel != now.MaxFeatureLevel {
			c.Errorf("release %d of %d is in force, and a transaction gets: %v", now.FeatureLevel, now.MaxFeatureLevel, err)
		}
	})
}

func TestAClusterOfMembersBeginsWithTheVersionThatAllHave(t *testing.T) {
	for older, want := range map[raft.ID]uint32{0: 2, 1: 1, 3: 1} {
		fixtures.WithServices(t, 3, func(id raft.ID, c *service.Config) {
			c.Members = []string{memhosts.Address(1), memhosts.Address(2), memhosts.Address(3)}
			if c.Machine = typed.New(&secondLedger{}); id == older {
				c.Machine = typed.New(&firstLedger{})
			}
		}, func(c *fixtures.Cluster) {
			c.Start()
			expect.Success(c, c.Services[3].Ready(c.Ctx))
			if got := c.Status(c.Leader()).MachineVersion; got != want {
				c.Errorf("with server %d older: got version %d, want %d", older, got, want)
			}
		})
	}
}

// Both versions follow docs/embed/ship.md: the new field has omitzero, and Needs returns 2 when it is used.
type (
	firstLedger  struct{ Sum int }
	firstDeposit struct{ Amount int }

	secondLedger  struct{ Sum int }
	secondDeposit struct {
		Amount int
		Limit  *int `json:",omitzero"`
	}
)

func (l *firstLedger) Apply(d firstDeposit) (int, error) { l.Sum += d.Amount; return l.Sum, nil }
func (l *firstLedger) Query(int) (int, error)            { return l.Sum, nil }
func (*firstLedger) Version() uint32                     { return 1 }
func (*firstLedger) Needs(firstDeposit) uint32           { return 1 }

func (l *secondLedger) Apply(d secondDeposit) (int, error) {
	if d.Limit == nil || l.Sum+d.Amount <= *d.Limit {
		l.Sum += d.Amount
	}
	return l.Sum, nil
}
func (l *secondLedger) Query(int) (int, error) { return l.Sum, nil }
func (*secondLedger) Version() uint32          { return 2 }
func (*secondLedger) Needs(d secondDeposit) uint32 {
	if d.Limit != nil {
		return 2
	}
	return 1
}

var (
	_ typed.Versioned[firstDeposit]  = &firstLedger{}
	_ typed.Versioned[secondDeposit] = &secondLedger{}
)

// A mistypedLedger is the second version with the wrong parameter in Needs.
type mistypedLedger struct{ Sum int }

func (l *mistypedLedger) Apply(d secondDeposit) (int, error) { return (*secondLedger)(l).Apply(d) }
func (l *mistypedLedger) Query(int) (int, error)             { return l.Sum, nil }
func (*mistypedLedger) Version() uint32                      { return 2 }
func (*mistypedLedger) Needs(d *secondDeposit) uint32        { return (&secondLedger{}).Needs(*d) }

// A client in another language names the new field, and leaves it null.
func TestACommandThatNamesANewFieldIsRefusedOrKept(t *testing.T) {
	expectRefusedOrKept(t, typed.New(&secondLedger{}), `{"Amount": 5, "Limit": null}`)
}

func TestANewCommandIsRefusedOrKeptIfNeedsHasTheWrongSignature(t *testing.T) {
	expectRefusedOrKept(t, typed.New(&mistypedLedger{}), `{"Amount": 5, "Limit": 100}`)
}

// expectRefusedOrKept sends a deposit of 5 while the leader is the only upgraded server.
func expectRefusedOrKept(t *testing.T, second *typed.Machine, command string) {
	var upgraded raft.ID
	fixtures.WithCluster(t, 3, func(id raft.ID, config *service.Config) {
		if config.Machine = second; id != upgraded {
			config.Machine = typed.New(&firstLedger{})
		}
	}, func(c *fixtures.Cluster) {
		upgraded = c.Follower()
		c.Restart(upgraded)
		time.Sleep(2 * time.Second)
		expect.Success(c, expect.ErrOf(fixtures.ClusterServerOf(c, c.Leader()).Transfer(c.Ctx, &api.TransferRequest{To: uint32(upgraded)})))
		time.Sleep(time.Second)

		answer, err := c.HTTP(nil).Post("http://"+memhosts.Address(upgraded)+"/v1/apply", "application/json", strings.NewReader(command))
		expect.Success(c, err)
		body, _ := io.ReadAll(answer.Body)
		_ = answer.Body.Close()
		c.Logf("the command got %d %s", answer.StatusCode, body)
		want := 0
		if strings.Contains(string(body), `"result"`) {
			want = 5
		}

		time.Sleep(10 * time.Second)
		if got, err := typed.Query[int](c.Ctx, c.NewClient(), 0, client.Linearizable); got != want || err != nil {
			c.Errorf("a linearizable read gives %d and %v, want %d", got, err, want)
		}
		if c.Status(upgraded).Identity.Cluster == 0 {
			c.Errorf("the upgraded server has stopped: %v", c.Services[upgraded].Wait())
		}
	})
}
