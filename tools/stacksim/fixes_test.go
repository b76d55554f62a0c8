package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// fixesSeed is the commit with which the first workloads were complete. The list was committed before it.
const fixesSeed = "54abc5fe"

func TestTheUndoneFixesAreThoseThatTheSeedDraws(t *testing.T) {
	list, err := os.ReadFile("fixes/list.txt")
	if err != nil {
		t.Fatal(err)
	}
	var commits, want []string
	for line := range strings.Lines(string(list)) {
		if !strings.HasPrefix(line, "#") {
			commits = append(commits, strings.Fields(line)[0])
		}
	}
	lot := func(commit string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(fixesSeed+" "+commit))) }
	slices.SortFunc(commits, func(a, b string) int { return strings.Compare(lot(a), lot(b)) })
	for n, commit := range commits[:30] {
		want = append(want, filepath.Join("fixes", fmt.Sprintf("%02d-%s.diff", n+1, commit)))
	}
	if got, _ := filepath.Glob("fixes/*.diff"); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
