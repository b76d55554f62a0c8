package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

// A customRound is a cluster of the program in the folder ledger that changes releases under load. It begins with three
// members, and gains one in each direction.
type customRound struct {
	*proccluster.Cluster
	members []*proccluster.Server
	random  *rand.Rand

	mutex        sync.Mutex
	acknowledged map[string]int // the position of each entry whose write has succeeded
}

// custom upgrades and downgrades a cluster with a custom state machine.
func (comp *comparison) custom(ctx context.Context) error {
	if err := comp.copyToOld("tools/compat/ledger"); err != nil {
		return err
	}
	programs, err := comp.buildBoth(ctx, "tools/compat/ledger")
	if err != nil {
		return err
	}
	c, err := newCluster(filepath.Join(comp.folder, "custom"), 5)
	if err != nil {
		return err
	}
	defer c.Close() //nolint:errcheck // Close only kills the servers that are still running.
	r := &customRound{Cluster: c, random: rand.New(rand.NewPCG(*comp.options.Seed, 0)), acknowledged: map[string]int{}}
	for range 3 {
		if err := r.add(ctx, programs[comp.old]); err != nil {
			return comp.baselineError(err)
		}
	}
	load, endLoad := context.WithCancel(ctx)
	var writers sync.WaitGroup
	for writer := range 4 {
		writers.Go(func() { r.write(load, writer) })
	}
	for _, to := range []*release{comp.new, comp.old} {
		if err == nil {
			comp.logf("custom state machine: changing to %s under load", to.name)
			err = r.change(ctx, programs[to], to.name)
		}
	}
	endLoad()
	writers.Wait()
	if err == nil {
		err = r.verify(ctx)
	}
	comp.recordError(fmt.Sprintf("a cluster with a custom state machine is upgraded and downgraded (%d writes)", r.progress()), err)
	return nil
}

// change takes the cluster to another release. A new server goes first, while all members still run the other release,
// so both its invitation and its snapshot certainly cross releases.
func (r *customRound) change(ctx context.Context, program, name string) error {
	if err := awaitProgress(ctx, r.progress, "before the change to "+name); err != nil {
		return err
	}
	earlier := r.members
	compacted, err := r.compact(ctx)
	if err != nil {
		return err
	}
	if err := r.add(ctx, program); err != nil {
		return fmt.Errorf("a server of %s can't join: %w", name, err)
	}
	if err := proccluster.Until(ctx, "a server of "+name+" gets no snapshot", func(ctx context.Context) bool {
		var status logStatus // The new server has no reason to take a snapshot of its own.
		return call(ctx, r.members[len(earlier)], "/status", nil, &status) == nil && status.Snapshot >= compacted
	}); err != nil {
		return err
	}
	for turn, i := range r.random.Perm(len(earlier)) {
		s := earlier[i]
		if err := stop(ctx, s, turn); err != nil {
			return err
		}
		served := awaitProgress(ctx, r.progress, fmt.Sprint("without server ", s.Number))
		if err := errors.Join(served, startLedger(ctx, s, program)); err != nil {
			return err
		}
		caughtUp := r.retry(ctx, func() error { return call(ctx, s, "/entries", nil, nil) })
		if err := errors.Join(caughtUp, awaitProgress(ctx, r.progress, fmt.Sprintf("with server %d on %s", s.Number, name))); err != nil {
			return err
		}
	}
	return nil
}

func startLedger(ctx context.Context, s *proccluster.Server, program string) error {
	return s.Start(ctx, exec.Command(program, strconv.Itoa(s.Number), s.Directory, s.PeerAddress, s.ClientAddress), "serving")
}

// add starts the next server. The first one creates the cluster, and the leader invites the others.
func (r *customRound) add(ctx context.Context, program string) error {
	s, earlier := r.Servers[len(r.members)], r.members
	r.members = r.Servers[:s.Number]
	if err := startLedger(ctx, s, program); err != nil {
		return err
	}
	form := url.Values{"id": {strconv.Itoa(s.Number)}, "address": {s.PeerAddress}}
	if len(earlier) == 0 {
		return call(ctx, s, "/bootstrap", form, nil)
	}
	return r.retry(ctx, func() (refusals error) {
		for _, member := range earlier {
			err := call(ctx, member, "/invite", form, nil)
			if err == nil {
				return nil
			}
			refusals = errors.Join(refusals, err)
		}
		return refusals
	})
}

// A logStatus is the part of a server's status that describes its log.
type logStatus struct{ First, Applied, Snapshot uint64 }

// compact makes all members discard their logs up to the returned index or further.
func (r *customRound) compact(ctx context.Context) (index uint64, err error) {
	var status logStatus
	if err := call(ctx, r.members[0], "/status", nil, &status); err != nil {
		return 0, err
	}
	index = status.Applied
	for _, s := range r.members {
		err = errors.Join(err, r.retry(ctx, func() error {
			if err := call(ctx, s, "/status", nil, &status); err != nil || status.First > index {
				return err
			}
			return errors.Join(fmt.Errorf("server %d keeps its log", s.Number), call(ctx, s, "/compact", nil, nil))
		}))
	}
	return index, err
}

func (r *customRound) retry(ctx context.Context, attempt func() error) error {
	return proccluster.Retry(ctx, r.members, attempt)
}

// write appends distinct entries until the context ends. After a failure it turns to the next server.
func (r *customRound) write(ctx context.Context, writer int) {
	for at, number := 0, 0; ctx.Err() == nil; number++ {
		entry := fmt.Sprintf("%d-%d", writer, number)
		if r.progress() < progressBetween {
			entry += strings.Repeat("x", 32<<10) // This makes every snapshot take several chunks.
		}
		var position int
		if call(ctx, r.Servers[at%len(r.Servers)], "/append", url.Values{"entry": {entry}}, &position) != nil {
			at++
			_ = proccluster.Sleep(ctx, 10*time.Millisecond) // The loop's condition notices the error.
			continue
		}
		r.mutex.Lock()
		r.acknowledged[entry] = position
		r.mutex.Unlock()
	}
}

func (r *customRound) progress() int {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return len(r.acknowledged)
}

// verify checks that every server holds each acknowledged entry at the position that its writer was told, and no entry
// twice.
func (r *customRound) verify(ctx context.Context) error {
	for _, s := range r.members {
		var entries []string
		if err := r.retry(ctx, func() error { return call(ctx, s, "/entries", nil, &entries) }); err != nil {
			return err
		}
		for entry, position := range r.acknowledged {
			if position >= len(entries) || entries[position] != entry {
				return fmt.Errorf("server %d lacks the entry %.20s at position %d of %d", s.Number, entry, position, len(entries))
			}
		}
		if distinct := slices.Compact(slices.Sorted(slices.Values(entries))); len(distinct) != len(entries) {
			return fmt.Errorf("server %d holds %d entries, of which only %d differ", s.Number, len(entries), len(distinct))
		}
	}
	return nil
}

// call makes one request to a ledger, and decodes the response unless into is nil.
func call(ctx context.Context, s *proccluster.Server, route string, form url.Values, into any) error {
	ctx, cancel := context.WithTimeout(ctx, proccluster.Timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+s.ClientAddress+route+"?"+form.Encode(), nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close() //nolint:errcheck // The body has been read.
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		return errors.Join(err, fmt.Errorf("server %d: %s: %s", s.Number, route, strings.TrimSpace(string(body))))
	}
	return json.Unmarshal(body, &into)
}
