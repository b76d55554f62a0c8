// Package check is `driftless check`, which measures this machine's disk, clock and ports.
package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/localstate"
	"github.com/driftless-raft/driftless/internal/platform"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/storage/wal"
)

// Command is `driftless check`.
type Command struct {
	Disk  diskCommand  `cmd:"" help:"Measure a disk's fsync latency."`
	Clock clockCommand `cmd:"" help:"Check whether this machine's clock is safe for lease reads."`
	Ports portsCommand `cmd:"" help:"Check whether the default ports of 'driftless up' and 'driftless serve' are free."`
}

type diskCommand struct {
	Directory string        `arg:"" default:"." help:"Directory on the disk to measure (default: the working directory)."`
	For       time.Duration `default:"2s" placeholder:"TIME" help:"Duration of the measurement (default: ${default})."`
	JSON      bool          `help:"Print one JSON object instead of a summary."`
}

// A diskReport is the output of `check disk`.
type diskReport struct {
	Directory       string  `json:"directory"`                      // the measured directory
	Writes          int     `json:"writes"`                         // the number of sequential writes
	MedianMs        float64 `json:"median_ms"`                      // median time until a write was durable
	P99Ms           float64 `json:"p99_ms"`                         // 99th percentile
	MaxMs           float64 `json:"most_ms"`                        // maximum
	OneCaller       float64 `json:"writes_per_second_one_caller"`   // with one caller that waits for each write
	ManyCallers     float64 `json:"writes_per_second_many_callers"` // with 64 such callers
	Verdict         string  `json:"verdict"`                        // good, slow, unsteady, or not a disk
	ElectionTimeout string  `json:"election_timeout"`               // the recommended election timeout for this disk, at least 500ms
	// Its kind, such as NFS, if other machines may have mounted it.
	SharedFileSystem string `json:"shared_file_system,omitempty"`
}

const (
	manyCallers = 64
	// fastestSync is shorter than any real fsync takes, so a faster write must have stayed in memory.
	fastestSync = 15 * time.Microsecond
	slowSync    = 15 * time.Millisecond
)

// Validate is called by kong.
func (d *diskCommand) Validate() error {
	if d.For <= 0 {
		return fmt.Errorf("--for is %v, but must be a time such as 2s", d.For)
	}
	return nil
}

// Run measures the disk through the real storage engine, by writing to a temporary single-server cluster.
func (d *diskCommand) Run(s cli.Streams) error {
	interrupted, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	folder, err := os.MkdirTemp(d.Directory, "driftless-check-")
	if err != nil {
		return s.Fail(cli.ExitRefused, err)
	}
	defer os.RemoveAll(folder) //nolint:errcheck // its name identifies a leftover
	report, err := measureDisk(interrupted, folder, d.For)
	if interrupted.Err() != nil {
		return cli.ExitError(cli.ExitInterrupted)
	}
	if err != nil {
		return s.Fail(cli.ExitRefused, fmt.Errorf("the disk can't be measured: %w", err))
	}
	report.Directory, err = filepath.Abs(d.Directory)
	if err != nil {
		return s.Fail(cli.ExitRefused, err)
	}
	report.SharedFileSystem = platform.SharedFileSystem(d.Directory)
	return s.Print(d.JSON, report)
}

// measureDisk writes for some time, first with one caller and then with many.
func measureDisk(interrupted context.Context, folder string, length time.Duration) (*diskReport, error) {
	quiet := slog.New(slog.DiscardHandler) // The report judges the disk, and a server's advice does not apply.
	config := &server.Config{Directory: folder, JournalBytes: -1, Storage: wal.Options{SegmentBytes: 4 << 20}, Logger: quiet}
	only, err := server.New(config, kv.New(1))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(interrupted, 10*length+10*time.Second)
	defer cancel()
	defer only.Close(ctx) //nolint:errcheck // the written data is not needed
	self := raft.Member{ID: 1, Incarnation: 1}
	initial := raft.Configuration{Members: [raft.MaxMembers]raft.Member{self}, Voters: 1}
	if err := only.Bootstrap(ctx, &raft.Identity{Cluster: 1, Self: self}, &initial); err != nil {
		return nil, err
	}
	command, err := kv.Put("key", make([]byte, 128))
	if err != nil {
		return nil, err
	}
	for { // Retry until the server has become the leader.
		if _, err := only.Propose(ctx, command); err == nil {
			break
		} else if ctx.Err() != nil {
			return nil, err
		}
		time.Sleep(localstate.StartupPollInterval)
	}
	alone, err := writeFor(ctx, only, command, length/2)
	if err != nil {
		return nil, err
	}
	var mutex sync.Mutex
	var together []time.Duration
	var failed error
	var callers sync.WaitGroup
	for range manyCallers {
		callers.Go(func() {
			took, err := writeFor(ctx, only, command, length/2)
			mutex.Lock()
			defer mutex.Unlock()
			together, failed = append(together, took...), errors.Join(failed, err)
		})
	}
	callers.Wait()
	return rateDisk(alone, float64(len(together))/(length/2).Seconds()), failed
}

// writeFor writes repeatedly, and returns how long each write took to become durable.
func writeFor(ctx context.Context, to *server.Server, command []byte, length time.Duration) ([]time.Duration, error) {
	var took []time.Duration
	for end := time.Now().Add(length); len(took) == 0 || time.Now().Before(end); {
		since := time.Now()
		if _, err := to.Propose(ctx, command); err != nil {
			return took, err
		}
		took = append(took, time.Since(since))
	}
	return took, nil
}

// rateDisk rates a disk by the latencies of its writes.
func rateDisk(took []time.Duration, together float64) *diskReport {
	slices.Sort(took)
	median, late, most := took[len(took)/2], took[len(took)*99/100], took[len(took)-1]
	total := time.Duration(0)
	for _, t := range took {
		total += t
	}
	// A server must write and answer within a heartbeat, a fifth of the election timeout.
	needed := max(500*time.Millisecond, (5 * late).Round(100*time.Millisecond))
	r := &diskReport{
		Writes: len(took), MedianMs: inMs(median), P99Ms: inMs(late), MaxMs: inMs(most),
		OneCaller: float64(len(took)) / total.Seconds(), ManyCallers: together, Verdict: "good", ElectionTimeout: needed.String(),
	}
	switch {
	case median < fastestSync:
		r.Verdict = "not a disk"
	case needed > 500*time.Millisecond:
		r.Verdict = "unsteady"
	case median > slowSync:
		r.Verdict = "slow"
	}
	return r
}

func inMs(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// WriteText writes the result for people.
func (r *diskReport) WriteText(out io.Writer) {
	fmt.Fprintf(out, "%s\n\n", r.Directory)
	fmt.Fprintf(out, "  A write is durable after %.2f ms (median of %d; p99 %.2f ms, maximum %.2f ms).\n", r.MedianMs, r.Writes, r.P99Ms, r.MaxMs)
	fmt.Fprintf(out, "  That allows %.0f writes per second to one caller that waits for each, %.0f to %d callers:\n", r.OneCaller, r.ManyCallers, manyCallers)
	fmt.Fprint(out, "  their writes share an fsync. In a cluster, add the network's latency.\n\n")
	fmt.Fprintf(out, "  %s\n", map[string]string{
		"good": "Good for a cluster as it is.",
		"slow": "Slow: fine for settings and locks, not for many small writes in a row. Disks without power-loss protection and network volumes are like this.",
		"unsteady": "Unsteady: some writes take so long that peers would consider this server failed. Keep other " +
			"workloads off this disk, or set election-timeout to " + r.ElectionTimeout + " on all servers.",
		"not a disk": "No disk is this fast: writes stay in memory, or the disk ignores fsync. A power failure may lose them.",
	}[r.Verdict])
	if r.SharedFileSystem != "" {
		fmt.Fprintf(out, "\n  But this is %s, which other machines may have mounted. Only its locks keep a second server out of a data directory,\n"+
			"  and they can be off or expire. Use a local disk or a block volume.\n", r.SharedFileSystem)
	}
}

type portsCommand struct {
	Nodes int  `default:"3" placeholder:"N" help:"Number of 'driftless up' nodes to check ports for (default: ${default})."`
	JSON  bool `help:"Print one JSON object instead of a table."`
}

// Validate is called by kong.
func (p *portsCommand) Validate() error {
	if p.Nodes < 1 || p.Nodes > localstate.NodesMax {
		return fmt.Errorf("--nodes is %d, but must be from 1 to %d", p.Nodes, localstate.NodesMax)
	}
	return nil
}

// A portsReport is the output of `check ports`.
type portsReport struct {
	Ports []portReport `json:"ports"` // the default ports
}

type portReport struct {
	Port int    `json:"port"` // its number
	For  string `json:"for"`  // what it is used for
	Free bool   `json:"free"` // it is available on 127.0.0.1
}

// Run tries the ports.
func (p *portsCommand) Run(s cli.Streams) error {
	r := &portsReport{}
	for node := range p.Nodes + 1 {
		who := fmt.Sprintf("node %d of 'driftless up'", node)
		if node == 0 {
			who = "'driftless serve'"
		}
		r.Ports = append(r.Ports, portReport{Port: localstate.ClientPort + node, For: "clients of " + who}, portReport{Port: localstate.PeerPort + node, For: "peers of " + who})
		if node > 0 {
			r.Ports = append(r.Ports, portReport{Port: localstate.AdminPort + node, For: "the console of " + who})
		}
	}
	slices.SortStableFunc(r.Ports, func(a, b portReport) int { return cmp.Compare(a.Port, b.Port) })
	taken := false
	for i := range r.Ports {
		r.Ports[i].Free = localstate.IsFree(r.Ports[i].Port)
		taken = taken || !r.Ports[i].Free
	}
	if err := s.Print(p.JSON, r); err != nil {
		return err
	}
	if taken {
		return cli.ExitError(cli.ExitFailed)
	}
	return nil
}

// WriteText writes the result for people.
func (r *portsReport) WriteText(out io.Writer) {
	for _, p := range r.Ports {
		free := "free "
		if !p.Free {
			free = "TAKEN"
		}
		fmt.Fprintf(out, "  %d  %s  %s\n", p.Port, free, p.For)
	}
}
