package servers

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	watchers, holders = "watchers", "holders" // the loads

	// All watchers watch one prefix. The value of its only key is a number, which rises after each event.
	watchedPrefix = "watched/"
	markerKey     = watchedPrefix + "marker"
	lockTTL       = 10 * time.Second

	// starters is how many clients start at a time, so that the start is as fast as the servers bear, and is no storm.
	starters = 32
	// pollPause is the resolution of the time until clients are current.
	pollPause = 10 * time.Millisecond
	// applicationPause is the mean time after which a client tries again what has failed, as an application would.
	applicationPause = 500 * time.Millisecond
)

// A fleetSystem is a system with mutual TLS for its clients.
type fleetSystem struct {
	system
	label     string
	newClient func(*fleetClientConfig) (fleetClient, error)
	// newWriter connects to one server, without the backoff of the system's client.
	newWriter func(address string, secure *tls.Config) (store, error)
}

// fleetSystems are all of them, ours first.
func fleetSystems() []fleetSystem { return []fleetSystem{driftlessForFleet(), etcdForFleet()} }

// fleetCertificates are those of the cluster whose nodes' folders are in a folder.
func fleetCertificates(folder string) accessFolder {
	return accessFolder(accessFolder(folder).file("certificates"))
}

func prepareFleet(_ *cluster, folder string) error { return fleetCertificates(folder).create(0) }

// A fleetClientConfig describes one client.
type fleetClientConfig struct {
	addresses []string
	tls       *tls.Config
	lock      string // the name of its lock; empty: it is a watcher
	counts    *fleetCounts
}

// A fleetClient is a watcher or a holder, with a client and connections of its own.
type fleetClient interface {
	// work watches, or takes and holds the lock, until that fails or the context ends. It counts its losses.
	work(ctx context.Context) error
	// expect returns a function that reports whether the client has become current since this call. A watcher is
	// current once it has seen the marker, and a holder once it has renewed its lock or has taken the lock again.
	expect(marker int64) func() bool
	io.Closer
}

// A markerView is the latest marker that a watcher has seen.
type markerView struct{ seen atomic.Int64 }

func (v *markerView) see(value []byte) {
	number, _ := strconv.ParseInt(string(value), 10, 64) // Any other value leaves the watcher stale.
	v.seen.Store(number)
}

func (v *markerView) expect(marker int64) func() bool {
	return func() bool { return v.seen.Load() >= marker }
}

// fleetCounts are of all clients of a fleet.
type fleetCounts struct{ connected, refused, failed, lost atomic.Int64 }

// dial counts a dial by its outcome. The kernel completes connections for a paused server too.
func (c *fleetCounts) dial(ctx context.Context, address string) (net.Conn, error) {
	connection, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	switch {
	case err == nil:
		c.connected.Add(1)
	case errors.Is(err, syscall.ECONNREFUSED):
		c.refused.Add(1)
	default:
		c.failed.Add(1)
	}
	return connection, err
}

// moveTo puts the counts into a recovery, and begins again at zero.
func (c *fleetCounts) moveTo(r *Recovery) {
	r.Connected, r.Refused, r.Failed, r.Lost = c.connected.Swap(0), c.refused.Swap(0), c.failed.Swap(0), c.lost.Swap(0)
}

// A fleet is a cluster with many clients.
type fleet struct {
	*cluster
	options *FleetOptions
	probe   probe
	members []fleetClient
	working sync.WaitGroup
	counts  fleetCounts
	marker  int64 // the latest that the clients are expected to see
}

// populate starts the clients, and returns once they are current and have settled. They work until the context ends.
func (f *fleet) populate(ctx context.Context, s *fleetSystem, certificates accessFolder, load string, size int) error {
	own, err := certificates.open(clientName)
	if err != nil {
		return err
	}
	if _, err := f.leaderLast(ctx); err != nil {
		return err
	}
	if err := f.probe.connect(s, f.clients, own.ClientConfig()); err != nil {
		return err
	}
	if err := f.catchUp(ctx); err != nil { // Each watcher begins by reading this first marker.
		return err
	}
	var starting []func() bool
	for number := range size {
		config := &fleetClientConfig{addresses: f.clients, tls: own.ClientConfig(), counts: &f.counts}
		if load == holders {
			config.lock = fmt.Sprintf("locks/%d", number)
		}
		member, err := s.newClient(config)
		if err != nil {
			return err
		}
		f.members, starting = append(f.members, member), append(starting, member.expect(f.marker))
		f.working.Go(func() { keepWorking(ctx, member) })
		patient, cancel := context.WithTimeout(ctx, f.options.Patience)
		starting = awaitAllBut(patient, starters-1, starting)
		cancel()
		if len(starting) == starters {
			return fmt.Errorf("only %d of %d clients have started, and no further one within %v: use fewer clients",
				number+1-starters, size, f.options.Patience)
		}
	}
	if err := f.catchUp(ctx); err != nil {
		return err
	}
	return sleep(ctx, f.options.Settle)
}

// keepWorking begins a client's work again whenever it has ended.
func keepWorking(ctx context.Context, member fleetClient) {
	for ctx.Err() == nil {
		if member.work(ctx) != nil {
			pauseAfterFailure(ctx)
		}
	}
}

func pauseAfterFailure(ctx context.Context) {
	_ = sleep(ctx, applicationPause/2+rand.N(applicationPause))
}

// catchUp has all clients become current on a healthy cluster.
func (f *fleet) catchUp(ctx context.Context) error {
	patient, cancel := context.WithTimeout(ctx, f.options.Patience)
	defer cancel()
	if err := f.probe.awaitService(patient); err != nil {
		return err
	}
	if stale := f.awaitCurrent(patient, f.expect()); len(stale) > 0 {
		return fmt.Errorf("%d of %d clients are not current within %v, before any event: use fewer clients",
			len(stale), len(f.members), f.options.Patience)
	}
	return nil
}

// expect chooses the next marker, and returns a function for each client that reports whether the client is current.
func (f *fleet) expect() (stale []func() bool) {
	f.marker++
	for _, member := range f.members {
		stale = append(stale, member.expect(f.marker))
	}
	return stale
}

// awaitCurrent writes the marker, and returns the clients that are still stale when the context ends.
func (f *fleet) awaitCurrent(ctx context.Context, stale []func() bool) []func() bool {
	_ = f.probe.writeMarker(ctx, f.marker) // It fails only when the context ends, and then the watchers stay stale.
	return awaitAllBut(ctx, 0, stale)
}

// awaitAllBut returns the clients that are not current, as soon as there are at most so many or the context has ended.
func awaitAllBut(ctx context.Context, most int, stale []func() bool) []func() bool {
	for {
		stale = slices.DeleteFunc(stale, func(isCurrent func() bool) bool { return isCurrent() })
		if len(stale) <= most || sleep(ctx, pollPause) != nil {
			return stale
		}
	}
}

// close ends the clients, whose context must have ended, and the servers.
func (f *fleet) close() {
	for _, member := range f.members {
		f.working.Go(func() { _ = member.Close() }) // All is measured.
	}
	f.working.Wait()
	f.probe.close()
	for _, p := range f.processes {
		_ = p.kill() // It may be down already.
	}
}
