package service_test

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// The client's first list of the members is from before the servers have met, and so has no addresses.
func TestAClientOfOneServerLearnsTheOthersAddressesFromItWhileItIsCutOff(t *testing.T) {
	fixtures.WithServices(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		c.Start()
		c.Isolate(3)
		bootstrapAmong(c, 3, 1, 2, 3)
		one := newCountedClient(c, []string{memhosts.Address(3)}, func(address string) string { return address })
		_, _ = one.Put(fixtures.WithTimeout(c, 3*time.Second), "a", nil) // No server can serve it yet.
		c.Network.Heal()
		c.Network.Cut(memhosts.Host(3), fleetHost)
		time.Sleep(10 * time.Second)
		c.Isolate(3)
		time.Sleep(5 * time.Second)
		c.Network.Heal()
		c.Isolate(3)
		expect.Success(c, expect.ErrOf(one.Put(fixtures.WithTimeout(c, time.Minute), "a", nil)))
		c.Network.Heal()
	})
}

// The client's first list is from the moment of the bootstrap, and it loses its only server soon after its first write.
func TestAClientOfOneServerSoonCompletesAFirstListWithoutAddresses(t *testing.T) {
	fixtures.WithServices(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		c.Start()
		c.Isolate(3)
		bootstrapAmong(c, 3, 1, 2, 3)
		one := newCountedClient(c, []string{memhosts.Address(3)}, func(address string) string { return address })
		time.AfterFunc(50*time.Millisecond, c.Network.Heal)
		expect.Success(c, expect.ErrOf(one.Put(fixtures.WithTimeout(c, time.Minute), "a", nil)))
		c.Network.Cut(memhosts.Host(3), fleetHost)
		expect.Success(c, expect.ErrOf(one.Put(fixtures.WithTimeout(c, 5*time.Second), "a", nil)))
		c.Network.Heal()
	})
}
