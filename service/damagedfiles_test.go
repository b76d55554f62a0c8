package service_test

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/ledger"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/typed"
)

// A harm changes an open file in place, as a bad disk or a careless script does.
type harm string

const (
	flipped  harm = "flipped"
	emptied  harm = "emptied"
	cutShort harm = "cut"
)

// A harmedCluster is a cluster that server 1 leads at first, with an operator and a writer.
type harmedCluster struct {
	*fixtures.Cluster
	machine      string // It is "store", "typed" or "database".
	databases    map[raft.ID]*ledger.Ledger
	segmentBytes uint32
	operator     *operator.Session
	acknowledged int
}

// withFilesToHarm runs a test once each server has a snapshot, and several segments with later writes.
func withFilesToHarm(t *testing.T, size int, machine string, test func(*harmedCluster)) {
	t.Helper()
	h := &harmedCluster{machine: machine, segmentBytes: 1 << 16, databases: map[raft.ID]*ledger.Ledger{}}
	fixtures.WithCluster(t, size, h.configure, func(c *fixtures.Cluster) {
		h.Cluster, c.Ctx = c, c.T.Context() // Some tests last longer than the cluster's own context.
		h.operator = &operator.Session{Client: c.NewClient()}
		for id := range raft.ID(size) {
			h.operator.Target.Servers = append(h.operator.Target.Servers, memhosts.Address(id+1))
		}
		fixtures.ExpectTransfer(c, c.Leader(), 1, 1)
		h.write(10)
		h.snapshot()
		h.write(12)
		time.Sleep(3 * time.Second)
		test(h)
	})
}

func (h *harmedCluster) configure(id raft.ID, config *service.Config) {
	fixtures.ShortLog(id, config)
	fixtures.WithRecorder(id, config)
	config.Server.Storage.SegmentBytes = h.segmentBytes
	config.Server.Storage.CacheBytes = 1 // Entries for a new member must come from the files.
	switch h.machine {
	case "typed":
		withTally(id, config)
	case "database":
		if h.databases[id] == nil {
			h.databases[id] = new(ledger.Ledger)
		}
		_ = h.databases[id].Close() // This only drops what an earlier run has not committed.
		config.Machine = statemachine.Adapt(h.databases[id])
	}
}

func (h *harmedCluster) write(count int) {
	h.Helper()
	ctx := fixtures.WithTimeout(h.Cluster, time.Minute)
	for range count {
		switch to := h.operator.Client; h.machine {
		case "store":
			expect.Success(h, expect.ErrOf(to.Put(ctx, fmt.Sprint(h.acknowledged), make([]byte, 500))))
		case "typed":
			expect.Success(h, expect.ErrOf(typed.Apply[Tally](ctx, to, 0)))
		default:
			expect.Success(h, expect.ErrOf(to.Apply(ctx, []byte("add"))))
		}
		h.acknowledged++
		time.Sleep(time.Millisecond) // So each write is a batch of its own on all servers, and fills their segments alike.
	}
}

func (h *harmedCluster) snapshot() {
	h.Helper()
	time.Sleep(time.Second)
	for _, s := range h.Services {
		expect.Success(h, expect.ErrOf(s.Cluster().Snapshot(h.Ctx, &api.SnapshotRequest{})))
	}
}

// expectAllWrites checks that the cluster takes a write, and that a leader then holds all writes. The cluster itself
// compares the servers' states when the test ends.
func (h *harmedCluster) expectAllWrites() {
	h.Helper()
	h.write(1)
	ctx, from := fixtures.WithTimeout(h.Cluster, time.Minute), h.operator.Client
	var got int
	switch h.machine {
	case "store":
		page, err := from.Range(ctx, client.Range{})
		expect.Success(h, err)
		got = len(page.Items)
	case "typed":
		tally, err := typed.Query[Tally](ctx, from, 0, client.Linearizable)
		expect.Success(h, err)
		got = tally.Count
	default:
		time.Sleep(time.Second)
		got = h.databases[h.Leader()].Count()
	}
	if got != h.acknowledged {
		h.Errorf("got %d writes, want %d", got, h.acknowledged)
	}
}

// names returns the sorted names of a server's files that match a pattern.
func (h *harmedCluster) names(id raft.ID, pattern string) (names []string) {
	h.Helper()
	entries, err := h.Files(id).ReadDir(memcluster.Directory)
	expect.Success(h, err)
	for _, entry := range entries {
		if matches, _ := path.Match(pattern, entry.Name()); matches {
			names = append(names, entry.Name())
		}
	}
	return names
}

func (h *harmedCluster) harm(id raft.ID, how harm, names ...string) {
	h.Helper()
	if len(names) == 0 {
		h.Fatalf("got the files %q, want one to harm", h.names(id, "*"))
	}
	for _, name := range names {
		content, err := h.ReadFile(id, memcluster.Path(name))
		expect.Success(h, err)
		file, err := h.Files(id).OpenFile(memcluster.Path(name), os.O_WRONLY, 0)
		expect.Success(h, err)
		switch how {
		case flipped: // Each block gets a wrong byte near its start, where even a short entry has its data.
			for at := min(3, len(content)/2); at < len(content); at += 512 {
				content[at] ^= 0x40
			}
			_, err = file.WriteAt(content, 0)
		case emptied:
			err = file.Truncate(0)
		case cutShort:
			err = file.Truncate(int64(len(content) / 2))
		}
		expect.Success(h, err)
		expect.Success(h, file.Close())
	}
}

// finding returns what the status says about a kind of finding, or nil.
func (h *harmedCluster) finding(kind string) *clusterview.Finding {
	h.Helper()
	now := h.status()
	if at := slices.IndexFunc(now.Findings, func(f clusterview.Finding) bool { return f.Kind == kind }); at >= 0 {
		return &now.Findings[at]
	}
	return nil
}

func (h *harmedCluster) status() *clusterview.Status {
	h.Helper()
	now, err := h.operator.Status(fixtures.WithTimeout(h.Cluster, time.Minute))
	expect.Success(h, err)
	return now
}

func (h *harmedCluster) expectNoWarning() {
	h.Helper()
	if got := h.status().Warnings; len(got) > 0 {
		h.Fatalf("got the warnings %q, want none", got)
	}
}

// loseDisk restarts a server without its data, and waits until the status advises to replace it.
func (h *harmedCluster) loseDisk(id raft.ID) {
	h.Helper()
	h.Kill(id)
	h.Disk(id).Wipe()
	delete(h.databases, id)
	h.Start(id)
	want := fmt.Sprintf("driftless cluster replace %d=HOST:PORT", id)
	h.Until("the status advises "+want, func() bool {
		time.Sleep(time.Second)
		f := h.finding(clusterview.EmptyDirectory)
		return f != nil && f.Command == want
	})
}

func serverAt(id raft.ID) operator.Server {
	return operator.Server{ID: uint32(id), Address: memhosts.Address(id)}
}

func (h *harmedCluster) replace(id raft.ID) {
	h.Helper()
	h.loseDisk(id)
	expect.Success(h, expect.ErrOf(h.operator.Replace(fixtures.WithTimeout(h.Cluster, time.Minute), serverAt(id))))
}

func (h *harmedCluster) add(id raft.ID) {
	h.Helper()
	h.Start(id)
	expect.Success(h, expect.ErrOf(h.operator.Add(fixtures.WithTimeout(h.Cluster, time.Minute), serverAt(id), false)))
	h.operator.Target.Servers = append(h.operator.Target.Servers, memhosts.Address(id))
}

// expectToSurviveAPowerFailure checks that a status without warnings has told the truth.
func (h *harmedCluster) expectToSurviveAPowerFailure() {
	h.Helper()
	h.expectNoWarning()
	for id := range h.Services {
		h.Disk(id).PowerCut()
	}
	for id := range h.Services {
		h.Kill(id)
	}
	for id := range h.Services {
		h.Start(id)
	}
	h.expectAllWrites()
}

// A harmCase harms some files of one running server. Then another server is replaced, or added if there is none.
type harmCase struct {
	machine, role, files string
	how                  harm
}

// filePatterns are the kinds of file that a running server has. Some stand for a single segment: see [harmCase.choose].
var filePatterns = []string{
	"log-*", "oldest segment", "current segment", "next segment", "snapshot-*", "package", "identity", "lock",
	"history.json", "origin.json", "journal-*", "incident-*", "summary-*",
}

func (k harmCase) choose(h *harmedCluster, id raft.ID) []string {
	segments := h.names(id, "log-*")
	if len(segments) < 3 {
		h.Fatalf("got the segments %q, want at least three", segments)
	}
	at, isSegment := map[string]int{"oldest segment": 0, "current segment": len(segments) - 2, "next segment": len(segments) - 1}[k.files]
	if isSegment {
		return segments[at : at+1]
	}
	return h.names(id, k.files)
}

func (k harmCase) losesFile() bool {
	isNeeded := k.files == "log-*" || strings.HasSuffix(k.files, "segment") || k.files == "package" && k.machine != "store"
	return isNeeded && k.how != flipped
}

func (k harmCase) run(t *testing.T) {
	size, victim, other := 3, raft.ID(1), raft.ID(3)
	switch k.role {
	case "alone":
		size, other = 1, 2
	case "follower", "heir": // An heir becomes the leader after the harm.
		victim = 2
	}
	withFilesToHarm(t, size, k.machine, func(h *harmedCluster) {
		h.expectNoWarning()
		h.harm(victim, k.how, k.choose(h, victim)...)
		h.write(1)
		time.Sleep(5 * time.Second)
		if got := h.finding(problems.LostFile.Name) != nil; got != k.losesFile() {
			h.Errorf("got the warnings %q, want a lost file: %t", h.status().Warnings, k.losesFile())
		}
		if k.role == "heir" {
			fixtures.ExpectTransfer(h.Cluster, 1, 2, 2)
		}
		if size == 1 {
			h.add(other)
			h.add(3)
		} else {
			h.replace(other)
		}
		h.expectAllWrites()
		time.Sleep(15 * time.Second)
		if h.finding(problems.LostFile.Name) != nil {
			h.replace(victim)
			time.Sleep(15 * time.Second)
		}
		// Nothing reads a file only to check it, so wrong bytes in the log or the snapshot may still be unknown.
		if k.how != flipped || k.files == "snapshot-*" && k.role != "follower" {
			h.expectToSurviveAPowerFailure()
		}
	})
}

func allHarmCases() (all []harmCase) {
	for _, machine := range []string{"store", "typed", "database"} {
		for _, role := range []string{"leader", "follower", "heir", "alone"} {
			for _, files := range filePatterns {
				for _, how := range []harm{flipped, emptied, cutShort} {
					if machine != "store" || files != "origin.json" { // A store begins without data, so it has no such file.
						all = append(all, harmCase{machine, role, files, how})
					}
				}
			}
		}
	}
	return all
}

func TestAHarmedFileOnOneServerAndTheReplacementOfAnotherLoseNoWrite(t *testing.T) {
	t.Parallel()
	few := []harmCase{
		{"store", "leader", "snapshot-*", flipped},
		{"database", "alone", "snapshot-*", flipped},
		{"store", "leader", "log-*", emptied},
		{"typed", "follower", "package", cutShort},
	}
	for _, k := range slow.Pick(few, allHarmCases()) {
		t.Run(fmt.Sprint(k.machine, " ", k.role, " ", k.files, " ", k.how), k.run)
	}
}
