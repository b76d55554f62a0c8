package soak

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

// resources are what must not grow, each with the rise that is tolerated from one quarter of a process's life to the next.
var resources = [...]struct {
	name      string
	metric    string // empty: the size of the data directory
	unit      int64
	tolerance int64
}{
	{"live heap in KiB", "go_memstats_heap_alloc_bytes", 1 << 10, 4 << 10},
	{"resident memory in KiB", "process_resident_memory_bytes", 1 << 10, 16 << 10},
	{"goroutines", "go_goroutines", 1, 4},
	{"open files", "process_open_fds", 1, 2},
	{"disk use in KiB", "", 1 << 10, segmentBytes >> 10},
}

const (
	shortestLife = 5 * time.Minute // in a shorter life, caches that fill look like growth
	samplesMin   = 32
	cacheBytes   = 16 << 20 // cacheBytes is the size of a server's cache of recent entries.
	samplesMax   = 256      // Beyond samplesMax, neighbouring samples are merged.
)

// A sample has a value for each resource, or -1 if the platform does not report it.
type sample [len(resources)]int64

func (s sample) lower(other sample) sample {
	for i := range s {
		s[i] = min(s[i], other[i])
	}
	return s
}

// processSamples are the samples of one server process.
type processSamples struct {
	server int
	began  time.Time
	length time.Duration
	taken  int
	merges int      // each of lows stands for 1<<merges samples
	lows   []sample // the lowest values of consecutive samples
}

func (l *processSamples) add(s sample) {
	if l.taken == samplesMax<<l.merges {
		for i := range samplesMax / 2 {
			l.lows[i] = l.lows[2*i].lower(l.lows[2*i+1])
		}
		l.lows, l.merges = l.lows[:samplesMax/2], l.merges+1
	}
	at := l.taken >> l.merges
	if at == len(l.lows) {
		l.lows = append(l.lows, s)
	}
	l.lows[at], l.taken, l.length = l.lows[at].lower(s), l.taken+1, time.Since(l.began)
}

func (l *processSamples) canBeJudged() bool { return l.length >= shortestLife && l.taken >= samplesMin }

// judge returns the use of each resource, or nothing if the process ran too briefly. It uses the lowest value in each
// quarter, to ignore what a server holds only for a moment. A finding takes two rises in a row after the first quarter,
// since a buffer that is allocated once is not a leak.
func (l *processSamples) judge() (all []Growth, err error) {
	if !l.canBeJudged() {
		return nil, nil
	}
	var growing []string
	for i, resource := range resources {
		lows := make([]int64, 4)
		for quarter := range lows {
			part := l.lows[quarter*len(l.lows)/4 : (quarter+1)*len(l.lows)/4]
			lows[quarter] = part[0][i]
			for _, s := range part {
				lows[quarter] = min(lows[quarter], s[i])
			}
		}
		all = append(all, Growth{Resource: resource.name, Server: l.server, Seconds: int(l.length.Seconds()), Lows: lows})
		if min(lows[2]-lows[1], lows[3]-lows[2]) > resource.tolerance {
			growing = append(growing, fmt.Sprint(resource.name, " ", lows))
		}
	}
	if growing != nil {
		err = finding("growing: %s of server %d", strings.Join(growing, ", "), l.server)
	}
	return all, err
}

// judgeGrowth judges the process that has lived longest, once: repeated judgements would find two rises by chance.
func (r *run) judgeGrowth() error {
	all, err := r.longest.judge()
	if all == nil {
		r.report.Skipped["growth"] = fmt.Sprintf("no server has run for %v and %d steps without a restart", shortestLife, samplesMin)
	}
	for _, g := range all {
		if g.Lows[0] < 0 {
			r.report.Skipped["growth of "+g.Resource] = "this platform does not report it"
		} else {
			r.report.Growth = append(r.report.Growth, g)
		}
	}
	return err
}

// measure takes a sample of each server. Two things grow by design up to a limit, and must not look like leaks: the log is cut
// at least once in each quarter of a life, and the cache of recent entries is filled when the first member begins its long life.
func (r *run) measure() {
	for ; !r.early && r.cached < cacheBytes; r.cached += ballastBytes {
		r.retry(r.writeBallast)
	}
	if r.samples++; r.samples%(samplesMin/4) == 0 {
		r.cluster("snapshot")
	}
	for _, n := range r.members {
		r.retry(func() error {
			ctx, cancel := context.WithTimeout(r.ctx, proccluster.Timeout)
			defer cancel()
			s, err := n.measure(ctx)
			if err == nil {
				n.life.add(s)
			}
			return err
		})
		if n.life.length > r.longest.length {
			r.longest = n.life
		}
	}
}

// measure takes a sample of a server, after a garbage collection. It keeps the latest profiles, which show what has grown.
func (n *node) measure(ctx context.Context) (s sample, err error) {
	for _, name := range []string{"heap", "goroutine"} {
		profile, err := fetch(ctx, "http://"+n.AdminAddress+"/debug/pprof/"+name+"?gc=1")
		if err == nil {
			err = os.WriteFile(strings.TrimSuffix(n.LogPath, "log")+name+".pprof", []byte(profile), 0o600)
		}
		if err != nil {
			return s, err
		}
	}
	metrics, err := fetch(ctx, "http://"+n.AdminAddress+"/metrics")
	if err != nil {
		return s, err
	}
	for i, resource := range resources {
		if resource.metric == "" {
			s[i] = sizeOf(n.Directory) / resource.unit
			continue
		}
		_, rest, _ := strings.Cut(metrics, "\n"+resource.metric+" ")
		number, _, _ := strings.Cut(rest, "\n")
		s[i] = -1
		if value, err := strconv.ParseFloat(number, 64); err == nil {
			s[i] = int64(value) / resource.unit
		}
	}
	return s, nil
}

func fetch(ctx context.Context, url string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request) // without a proxy
	if err != nil {
		return "", err
	}
	defer response.Body.Close() //nolint:errcheck // it is only read
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s answers %s", url, response.Status)
	}
	body, err := io.ReadAll(response.Body)
	return string(body), err
}

// sizeOf returns the size of the files in a directory, but for those that vanish meanwhile.
func sizeOf(directory string) (bytes int64) {
	_ = filepath.Walk(directory, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			bytes += info.Size()
		}
		return nil
	})
	return bytes
}
