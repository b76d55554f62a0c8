package servers

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"
)

// A Footprint is what one server with many keys takes. Memory is that of its whole process.
type Footprint struct {
	System     string `json:"system"`
	Keys       int    `json:"keys"`
	KeyBytes   int    `json:"keyBytes"`
	ValueBytes int    `json:"valueBytes"`

	Resident    int64   `json:"residentBytes"`     // once all keys are stored
	Files       int64   `json:"residentFileBytes"` // of that, pages of files, which the system can take away
	Live        int64   `json:"liveHeapBytes"`     // as its collector counted it after that
	Peak        int64   `json:"snapshotPeakBytes"` // resident at most, while a snapshot of all keys is made
	FirstRead   float64 `json:"firstReadSeconds"`  // from the start of the process, after a restart
	StartupTime float64 `json:"startupProcessorSeconds"`
}

// PerKey is a number of bytes by that of keys.
func (f *Footprint) PerKey(bytes int64) float64 { return float64(bytes) / float64(f.Keys) }

// startMost is how long a server with many keys may take to start.
const startMost = 20 * time.Minute

// Memory fills one server of ours and then, unless alone is set, one of etcd's, and reports what each takes.
func Memory(keys int, alone bool, folder string, report func(*Footprint) error) (err error) {
	folder, err = os.MkdirTemp(folder, "driftless-bench-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(folder)) }()
	for _, s := range largeStores(alone) {
		measured, err := footprint(&s, keys, folder)
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		if err := report(measured); err != nil {
			return err
		}
	}
	return nil
}

func footprint(s *system, keys int, folder string) (_ *Footprint, err error) {
	c, err := start(s, &clusterConfig{folder: folder, nodes: 1})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.stop()) }()
	f := &Footprint{System: s.name, Keys: keys, KeyBytes: keyBytes, ValueBytes: valueBytes}
	if err := f.fill(c); err != nil {
		return nil, err
	}
	return f, f.restart(c)
}

// fill stores the keys, and measures the server that has them.
func (f *Footprint) fill(c *cluster) (err error) {
	s, err := c.connect(c.clients)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.close()) }()
	ctx, node := context.Background(), c.processes[0]
	if err := fill(ctx, s, f.Keys, keyOf, valueOf(valueBytes)); err != nil {
		return err
	}
	if f.Resident, err = node.memory("VmRSS"); err != nil {
		return err
	}
	if f.Files, err = node.memory("RssFile"); err != nil {
		return err
	}
	if f.Live, err = f.liveHeapBytes(ctx, node, s); err != nil {
		return err
	}
	if err := node.resetPeakMemory(); err != nil {
		return err
	}
	if err := c.snapshot(ctx, c.clients); err != nil {
		return err
	}
	f.Peak, err = node.memory("VmHWM")
	return err
}

// liveHeapBytes reads keys until the server's collector has begun and ended by itself, as it does for users, and
// returns how much it found in use.
func (f *Footprint) liveHeapBytes(ctx context.Context, node *process, s store) (int64, error) {
	const readers, reads = 64, 100 // before the collector is looked at again
	before, _, err := node.collections()
	if err != nil {
		return 0, err
	}
	for next := 0; ; next += readers * reads {
		failures := make([]error, readers)
		var tasks sync.WaitGroup
		for reader := range readers {
			tasks.Go(func() {
				for i := range reads {
					_, err := s.get(ctx, keyOf((next+reader*reads+i)%f.Keys))
					failures[reader] = errors.Join(failures[reader], err)
				}
			})
		}
		tasks.Wait()
		if err := errors.Join(failures...); err != nil {
			return 0, err
		}
		now, live, err := node.collections()
		if err != nil || now >= before+2 { // one of them may have been under way before
			return live, err
		}
	}
}

// restart ends the server in good order, and measures its next start.
func (f *Footprint) restart(c *cluster) (err error) {
	node := c.processes[0]
	if err := node.stop(); err != nil {
		return err
	}
	begun := time.Now()
	if err := node.start(); err != nil {
		return err
	}
	s, err := c.dial(c.clients[0])
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.close()) }()
	ctx, cancel := context.WithTimeout(context.Background(), startMost)
	defer cancel()
	length, err := s.get(ctx, keyOf(0))
	for err != nil && ctx.Err() == nil {
		time.Sleep(retryPause)
		length, err = s.get(ctx, keyOf(0))
	}
	f.FirstRead = time.Since(begun).Seconds()
	if err != nil {
		return err
	}
	if length != valueBytes {
		return fmt.Errorf("a value of %d bytes has %d after a restart", valueBytes, length)
	}
	used, err := node.processorTime()
	f.StartupTime = used.Seconds()
	return err
}
