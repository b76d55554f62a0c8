package soak

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// resources are what must not grow, each with the rise that is tolerated from one quarter of a process's life to the next.
var resources = [...]struct {
	name      string
	metric    string // empty: the size of the data directory
	unit      int64
	tolerance int64
}{
	{"live heap in KiB", "go_memstats_heap_alloc_bytes", 1 << 10, 1 << 10},
	{"resident memory in KiB", "process_resident_memory_bytes", 1 << 10, 16 << 10},
	{"goroutines", "go_goroutines", 1, 4},
	{"open files", "process_open_fds", 1, 2},
	{"disk use in KiB", "", 1 << 10, segmentBytes >> 10},
}

const (
	lifeMin    = 5 * time.Minute // in a shorter life, caches that fill look like growth
	samplesMin = 16
	samplesMax = 256 // then neighbours are merged
)

// A sample has a value for each resource, or -1 if the platform does not report it.
type sample [len(resources)]int64

func (s sample) lower(other sample) sample {
	for i := range s {
		s[i] = min(s[i], other[i])
	}
	return s
}

// A life is the samples of one server process.
type life struct {
	server int
	began  time.Time
	length time.Duration
	taken  int
	merges int      // each of lows stands for 1<<merges samples
	lows   []sample // the lowest values of consecutive samples
}

func (l *life) add(s sample) {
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

// judge returns the use of each resource, or nothing if the life is too short. Lowest values ignore what a server holds
// for a moment. A finding takes two rises in a row after the first quarter, since a buffer that is allocated once is no leak.
func (l *life) judge() (all []Growth, err error) {
	if l.length < lifeMin || l.taken < samplesMin {
		return nil, nil
	}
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
			err = finding("growing: %s of server %d, by quarters of %v: %v", resource.name, l.server, l.length.Round(time.Second), lows)
		}
	}
	return all, err
}

// measure takes a sample of a server, after a garbage collection.
func measure(ctx context.Context, admin, directory string) (s sample, err error) {
	if _, err := fetch(ctx, "http://"+admin+"/debug/pprof/heap?gc=1"); err != nil {
		return s, err
	}
	metrics, err := fetch(ctx, "http://"+admin+"/metrics")
	if err != nil {
		return s, err
	}
	for i, resource := range resources {
		if resource.metric == "" {
			s[i] = sizeOf(directory) / resource.unit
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
