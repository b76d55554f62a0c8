package main

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/internal/version"
	"github.com/driftless-raft/driftless/raft"
)

// A printer prints a header, each result, and a summary.
type printer struct {
	begin func()
	one   func(*result)
	end   func([]*result)
}

func (o *options) printer() printer {
	nothing := func() {}
	switch {
	case o.JSON:
		return printer{nothing, printJSON, func([]*result) {}}
	case o.Markdown:
		return printer{nothing, func(*result) {}, printMarkdown}
	}
	return printer{printHead, printLine, printSummary}
}

func printJSON(r *result) {
	line, err := json.Marshal(r)
	if err != nil {
		panic(err) // Every field of a result can be encoded as JSON.
	}
	fmt.Printf("%s\n", line)
}

const lineFormat = "%-36s %-24s %7s %7s  %-22s %7s %7s\n"

func printHead() {
	fmt.Printf(lineFormat, "bug", "oracle", "seeds", "CPU s", "by its outcome", "seeds", "CPU s")
}

func printLine(r *result) {
	fmt.Printf(lineFormat, r.Name, r.verdict(), count(r.Seeds), seconds(r.CPUSeconds),
		r.outcomeVerdict(), count(r.OutcomeSeeds), seconds(r.OutcomeCPUSeconds))
}

// verdict returns the name of the oracle that detected the bug. ERROR, MISSED and UNEXPECTED mark the other outcomes.
func (r *result) verdict() string {
	switch {
	case r.err != nil:
		return "ERROR"
	case !r.Caught:
		return "MISSED"
	case !r.AsExpected:
		return "UNEXPECTED " + r.Oracle
	}
	return r.Oracle
}

func (r *result) outcomeVerdict() string {
	switch {
	case r.OutcomeCPUSeconds == 0:
		return "-"
	case !r.OutcomeCaught:
		return "none"
	}
	return r.OutcomeOracle
}

func count(number uint64) string {
	if number == 0 {
		return "-"
	}
	return fmt.Sprint(number)
}

func seconds(s float64) string {
	if s == 0 {
		return "-"
	}
	return fmt.Sprintf("%.2f", s)
}

// printSummary prints the totals.
func printSummary(results []*result) {
	fmt.Fprintf(os.Stdout, "\n%s\n", summary(results))
}

// summary says how many bugs were caught, and how much CPU time catching a bug took.
func summary(results []*result) string {
	var bugs, caught, outcome int
	var spent []float64
	for _, r := range results {
		if r.err != nil {
			continue
		}
		bugs++
		if r.AsExpected {
			caught++
			spent = append(spent, r.CPUSeconds)
		}
		if r.OutcomeCaught {
			outcome++
		}
	}
	var sentences []string
	if bugs > 0 {
		sentences = append(sentences, fmt.Sprintf("%d of %d bugs are caught by an oracle of their set, %d (%d %%) by an outcome alone.",
			caught, bugs, outcome, 100*outcome/bugs))
	}
	if len(spent) > 0 {
		slices.Sort(spent)
		sentences = append(sentences, fmt.Sprintf("A bug takes %.2f CPU seconds (median), and %.1f at most.", spent[len(spent)/2], spent[len(spent)-1]))
	}
	return strings.Join(sentences, " ")
}

const resultsHeading = "# Seeded bugs: results\n\n" +
	"Measured on Driftless %s, with core `%s`.\n\n" +
	"Written by `go run ./tools/bugs --markdown > tools/bugs/RESULTS.md`. Each bug is searched for twice from seed 1 on: with all\n" +
	"oracles, and by outcomes alone. \"none\" means that the search was given up. Steps are those of the shrunk failure.\n\n"

// printMarkdown prints the results as a Markdown page, which is kept as RESULTS.md.
func printMarkdown(results []*result) {
	fmt.Printf(resultsHeading, version.Own().Version, raft.Fingerprint)
	fmt.Printf("%s\n\n", summary(results))
	fmt.Println("| bug | kind | noticed by | seeds | CPU s | steps | by its outcome alone | seeds | CPU s |")
	fmt.Println("|---|---|---|--:|--:|--:|---|--:|--:|")
	for _, r := range results {
		fmt.Printf("| `%s` | %s | %s | %s | %s | %s | %s | %s | %s |\n", r.Name, r.Kind, r.verdict(), count(r.Seeds), seconds(r.CPUSeconds),
			count(uint64(r.ShrunkSteps)), r.outcomeVerdict(), count(r.OutcomeSeeds), seconds(r.OutcomeCPUSeconds))
	}
}
