package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// checkedBy has the rules that check each sentence of the guarantees, by its beginning. One without a rule promises
// nothing that a run could break.
var checkedBy = map[string][]result.Rule{
	"An acknowledged write is durable":   {result.Durable, result.Linearizable},
	"It is synced to disk":               {result.Durable},
	"It survives a power failure":        {result.Linearizable, result.Members, result.OneCluster},
	"Writes are totally ordered":         {result.Linearizable, result.ReplicasEqual},
	"If one write was acknowledged":      {result.Linearizable},
	"A transaction is atomic":            {result.ReplicasEqual},
	"No read sees a partly applied":      {result.AllOrNothing},
	"A write is applied at most once":    {result.AppliedOnce},
	"Other clients get this":             {result.AppliedOnce},
	"A rejected write is never applied":  {result.RefusedNever},
	"A write that gets no response":      {result.AppliedOnce},
	"A read sees every write":            {result.Linearizable},
	"Together with the order":            {result.Linearizable},
	"You can opt into weaker read":       {result.StaleBound},
	"A list shows all its keys":          {result.AllOrNothing},
	"If the server fails partway":        {result.AllOrNothing},
	"A watch delivers each change":       {result.WatchComplete, result.WatchTimely},
	"If it can't, it ends with an error": {result.WatchTimely, result.RefusalsTrue},
	"It never skips a change":            {result.WatchComplete},
	"A key may expire late":              {result.NeverEarly, result.Expires},
	"A lock's holder is told to stop":    {result.OneHolder},
	"A paused holder can't be told":      {result.Fenced},
	"If you delete a lock's key":         {result.OneHolder, result.Fenced},
	"A client that gives up waiting":     {result.RefusedNever},
	"Waiting clients acquire a lock":     {result.Prompt},
	"Revisions never decrease":           {result.RevisionsRise},
	"With access rules, a client":        {result.Access, result.RefusalsTrue},
	"New access rules also apply":        {result.Access},
	"The cluster is available":           {result.Served, result.Recovers, result.KeepsRunning, result.Prompt},
	"If that quorum is slow":             {result.SlowServes, result.SlowStable, result.SlowCatchesUp, result.ReportsTrue},
	"A failed leader is replaced":        {result.Served},
	"If the leader's process exits":      {result.Prompt},
	"With `lease-reads`, that pause":     {result.Prompt},
	"If the leader just stops":           {result.Prompt},
	"Corrupt data is not served":         {result.ReplicasEqual},
	"A server repairs it":                {result.ReplicasEqual, result.BadDataRefused},
}

func textOf(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// matches returns the first group of each match, sorted and without repetitions.
func matches(pattern, text string) (groups []string) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		groups = append(groups, match[1])
	}
	return slices.Compact(slices.Sorted(slices.Values(groups)))
}

// declared returns the values of the constants of a type in package result.
func declared(t *testing.T, ofType string) []string {
	t.Helper()
	return matches(ofType+` = "(.*)"`, textOf(t, "internal/result/result.go"))
}

// firstCells returns those of the table in a section of a page, without its head.
func firstCells(t *testing.T, page, heading string) []string {
	t.Helper()
	_, section, _ := strings.Cut(textOf(t, page), "## "+heading+"\n")
	_, rows, _ := strings.Cut(section, "---|\n")
	rows, _, _ = strings.Cut(rows, "\n\n")
	return matches("(?m)^\\| `?(.*?)[.`]? \\|", rows)
}

func TestEachSentenceOfTheGuaranteesHasItsRules(t *testing.T) {
	text, _, _ := strings.Cut(textOf(t, "../../docs/concepts/guarantees.md"), "## Assumptions")
	text = regexp.MustCompile(`(?m)\]\(.*?\)|[*\[]|^## .*|^- `).ReplaceAllString(text[strings.Index(text, "## "):], "")
	var got []string
	for sentence := range strings.SplitSeq(strings.Join(strings.Fields(text), " "), ". ") {
		for beginning := range checkedBy {
			if strings.HasPrefix(sentence, beginning) {
				sentence = beginning
			}
		}
		got = append(got, sentence)
	}
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(maps.Keys(checkedBy))) {
		t.Errorf("got the sentences\n%q\nwant\n%q", got, slices.Sorted(maps.Keys(checkedBy)))
	}
}

func TestEachRuleHasOneBugThatBreaksIt(t *testing.T) {
	diffs, _ := filepath.Glob("bugs/*.diff")
	if got, want := matches(`bugs.(\S+)\.diff`, strings.Join(diffs, " ")), declared(t, "Rule"); !slices.Equal(got, want) {
		t.Errorf("got bugs for %q, want %q", got, want)
	}
}

func TestEveryRuleIsCounted(t *testing.T) {
	if got, want := fmt.Sprint(slices.Sorted(slices.Values(result.Rules))), fmt.Sprint(declared(t, "Rule")); got != want {
		t.Errorf("got the rules %s, want %s", got, want)
	}
}

func TestTheManualStatesEachRuleAndExemption(t *testing.T) {
	const limits = "../../docs/reference/limits.md"
	exemptions := slices.Concat(firstCells(t, limits, "What may be lost"), firstCells(t, "README.md", "What may take longer"))
	for ofType, got := range map[string][]string{
		"Rule":      firstCells(t, "README.md", "Invariants"),
		"Exemption": slices.Sorted(slices.Values(exemptions)),
	} {
		if want := declared(t, ofType); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", ofType, got, want)
		}
	}
}
