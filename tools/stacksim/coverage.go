package main

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var coveredPackages = []string{"server", "service", "client"}

// coverageFlags returns those of go build. A program writes no counters unless its main package is covered, too.
func coverageFlags(wanted bool) []string {
	if !wanted {
		return nil
	}
	return []string{"-cover", "-coverpkg=./" + strings.Join(coveredPackages, ",./") + "," + workerPackage}
}

// coverage merges the counters of all runs into a profile, which it keeps if it is given a name.
func (b *builder) coverage(ctx context.Context, name string) (map[string]float64, error) {
	name, err := filepath.Abs(cmp.Or(name, filepath.Join(b.directory, "profile")))
	if err != nil {
		return nil, err
	}
	if _, err := b.Go(ctx, "tool", "covdata", "textfmt", "-i", b.directory, "-o", name); err != nil {
		return nil, err
	}
	profile, err := os.ReadFile(name)
	return percentages(string(profile)), err
}

var profileLine = regexp.MustCompile(`(?m)(\w+)/[^/]+ (\d+) (\d+)$`)

// percentages returns how much of the statements of each covered package was run, and of "all", rounded down.
func percentages(profile string) map[string]float64 {
	all, reached := map[string]int{}, map[string]int{}
	for _, block := range profileLine.FindAllStringSubmatch(profile, -1) {
		if !slices.Contains(coveredPackages, block[1]) {
			continue
		}
		statements, _ := strconv.Atoi(block[2]) // it has only digits
		for _, name := range []string{block[1], "all"} {
			if all[name] += statements; block[3] != "0" {
				reached[name] += statements
			}
		}
	}
	percent := map[string]float64{}
	for name, statements := range all {
		percent[name] = float64(1000*reached[name]/max(statements, 1)) / 10
	}
	return percent
}
