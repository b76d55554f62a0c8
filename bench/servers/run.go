// Package servers runs the same workload against three-process clusters of Driftless, etcd, hashicorp/raft and
// dragonboat. The last two are libraries, so they are measured behind Driftless's own protocol and client.
package servers

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"
)

// Options are chosen for a run.
type Options struct {
	Quick     bool           // few loads, and short turns
	InProcess bool           // writes of callers in the leader's process, without clients
	Access    bool           // ours with TLS, without and with access rules
	Systems   *regexp.Regexp // only those whose names match, and ours; nil: all
	Only      *regexp.Regexp // only loads whose names match; nil: all
	Rounds    int            // how often the systems take turns
	Slice     time.Duration  // how long a turn is
	Folder    string         // where the nodes' folders are; they are removed
	Profiles  string         // where each process is to leave a profile of its processor; empty: none
}

// profile is the file for a process's profile, or empty.
func (o *Options) profile(process string) string {
	if o.Profiles == "" {
		return ""
	}
	return filepath.Join(o.Profiles, process+".pprof")
}

// A Result is what one system has made of one load: medians of its turns. Ratios are of
// medians of rounds: ours by theirs.
type Result struct {
	Load     string  `json:"load"`
	System   string  `json:"system"`
	Second   float64 `json:"requestsPerSecond"`
	P50      float64 `json:"p50Us"`
	P99      float64 `json:"p99Us"`
	P999     float64 `json:"p999Us"`
	CPU      float64 `json:"serverCPUUsPerRequest"`
	Ratio    float64 `json:"oursByTheirs"`    // of requests a second
	RatioLow float64 `json:"oursByTheirsLow"` // in the worst round
	RatioP99 float64 `json:"p99OursByTheirs"`
	RatioCPU float64 `json:"serverCPUOursByTheirs"`
	load     load
}

// Run runs all loads on all systems, and hands over each load's results as they are there.
func Run(o *Options, floor func(*Floor) error, report func([]Result) error) (err error) {
	folder, err := os.MkdirTemp(o.Folder, "driftless-bench-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(folder)) }()
	stopProfile, err := profile(o.profile("clients"))
	if err != nil {
		return err
	}
	defer stopProfile()
	measured, err := measureFloor(folder)
	if err != nil {
		return err
	}
	if err := floor(measured); err != nil {
		return err
	}
	var clusters []*cluster
	defer func() {
		for _, c := range clusters {
			err = errors.Join(err, c.stop())
		}
	}()
	for i, s := range o.systems() {
		if i > 0 && o.Systems != nil && !o.Systems.MatchString(s.name) {
			continue
		}
		c, err := start(&s, &clusterConfig{folder: folder, nodes: nodes, election: electionTimeout, profile: o.profile})
		if err != nil {
			return err
		}
		clusters = append(clusters, c)
	}
	for _, l := range loads(o.Quick) {
		if o.Only != nil && !o.Only.MatchString(l.String()) || o.InProcess && l.reads > 0 {
			continue
		}
		results, err := compare(&l, o, clusters)
		if err != nil {
			return fmt.Errorf("%s: %w", &l, err)
		}
		if err := report(results); err != nil {
			return err
		}
	}
	return nil
}

// compare has the systems take turns, so that whatever else the machine does meets all
// alike.
func compare(l *load, o *Options, clusters []*cluster) (results []Result, err error) {
	stores := make([]store, len(clusters))
	defer func() {
		for _, s := range stores {
			if s != nil {
				err = errors.Join(err, s.close())
			}
		}
	}()
	for i, c := range clusters {
		if c.connect == nil {
			continue
		}
		if stores[i], err = c.connect(c.clients); err != nil {
			return nil, fmt.Errorf("%s: %w", c.name, err)
		}
		if err := l.fill(stores[i]); err != nil {
			return nil, fmt.Errorf("%s: %w", c.name, err)
		}
	}
	turns := make([][]*turnResult, len(clusters))
	for round := range o.Rounds {
		for i := range clusters {
			at := (i + round) % len(clusters)
			done, err := l.run(clusters[at], stores[at], o.Slice)
			if err != nil {
				return nil, err
			}
			turns[at] = append(turns[at], done)
		}
	}
	for i, c := range clusters {
		results = append(results, summarize(l, c.name, turns[0], turns[i]))
	}
	return results, nil
}

// summarize takes the medians of turns.
func summarize(l *load, name string, ours, theirs []*turnResult) Result {
	second := func(s *turnResult) float64 { return s.second }
	processor := func(s *turnResult) float64 { return s.processor }
	p99 := func(s *turnResult) float64 { return s.p99 }
	r := Result{
		Load: l.String(), System: name, load: *l,
		Second: median(each(theirs, second)), CPU: median(each(theirs, processor)),
		P50: median(each(theirs, func(s *turnResult) float64 { return s.p50 })), P99: median(each(theirs, p99)),
		P999: median(each(theirs, func(s *turnResult) float64 { return s.p999 })),
	}
	throughput := ratios(ours, theirs, second)
	r.Ratio, r.RatioLow = median(throughput), slices.Min(throughput)
	r.RatioP99, r.RatioCPU = median(ratios(ours, theirs, p99)), median(ratios(ours, theirs, processor))
	return r
}

func each(turns []*turnResult, of func(*turnResult) float64) []float64 {
	var values []float64
	for _, s := range turns {
		values = append(values, of(s))
	}
	return values
}

// ratios are ours by theirs, round by round.
func ratios(ours, theirs []*turnResult, of func(*turnResult) float64) []float64 {
	var values []float64
	for round := range ours {
		values = append(values, of(ours[round])/max(of(theirs[round]), 1e-9))
	}
	return values
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[len(sorted)/2] + sorted[(len(sorted)-1)/2]) / 2
}
