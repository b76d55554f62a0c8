// Command lab gives a student a copy of the Raft core with one bug in it, and checks the student's fix. README.md
// explains how to use it.
package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/driftless-raft/driftless/tools/internal/seeded"
)

// These are the exit codes of a run that fails. Package kong chooses the exit code for an invalid command line.
const (
	exitBroken = 1 // the student's code still fails the check, or the guess with --rule is wrong
	exitFailed = 3 // the lab could not be run
)

// options is the command line.
type options struct {
	Number int    `arg:"" optional:"" name:"N" help:"The lab; without one they are listed."`
	Hint   int    `placeholder:"K" xor:"what" help:"Show the lab's Kth hint."`
	Rule   string `placeholder:"SECTION" xor:"what" help:"Guess the section of the dissertation that the bug breaks, such as 6.2."`
}

func main() {
	var o options
	parser := kong.Parse(&o,
		kong.Name("lab"),
		kong.Description("Find and repair a bug in Raft. The first run of a lab creates a copy of the core with the bug. Later runs check your changes to it."),
	)
	if o.Number < 0 || o.Number > len(labs) {
		parser.Fatalf("there is no lab %d: they are numbered from 1 to %d", o.Number, len(labs))
	}
	if o.Number == 0 {
		for i := range labs {
			fmt.Printf("%d  %s\n", i+1, labs[i].title)
		}
		return
	}
	l := &labs[o.Number-1]
	switch {
	case o.Hint < 0 || o.Hint > len(l.hints):
		parser.Fatalf("there is no hint %d: this lab has %d", o.Hint, len(l.hints))
	case o.Hint > 0:
		fmt.Println(strings.ReplaceAll(l.hints[o.Hint-1], " raft/", fmt.Sprintf(" _lab/%d/raft/", o.Number)))
	case o.Rule != "":
		os.Exit(l.checkAnswer(o.Rule))
	default:
		os.Exit(run(o.Number, l))
	}
}

// isSection reports whether the student's guess, such as "6.2" or "§6.2", names the section that the lab's bug breaks.
func (l *lab) isSection(section string) bool {
	return strings.Trim(section, "§. ") == l.section
}

// checkAnswer tells the student whether the lab's bug breaks the given section of the dissertation, and returns the
// exit code.
func (l *lab) checkAnswer(section string) int {
	builder, err := seeded.NewBuilder(context.Background())
	if err != nil {
		return failed(err)
	}
	known, err := (&workspace{Builder: builder}).sections()
	switch {
	case err != nil:
		return failed(err)
	case l.isSection(section):
		fmt.Printf("Yes, the bug breaks §%s. Now fix it.\n", l.section)
		return 0
	case !slices.Contains(known, strings.Trim(section, "§. ")):
		fmt.Printf("docs/internals/tour.md cites no section %s. Its sections are numbered as in the dissertation, not the paper: %s.\n",
			section, strings.Join(known, ", "))
	default:
		fmt.Println("No, the bug breaks another section. docs/internals/tour.md lists them all.")
	}
	return exitBroken
}

// run creates a lab's workspace, or checks the student's changes, and returns the exit
// code.
func run(number int, l *lab) int {
	builder, err := seeded.NewBuilder(context.Background())
	if err != nil {
		return failed(err)
	}
	w := &workspace{Builder: builder, directory: fmt.Sprintf("%s/_lab/%d", builder.Root, number)}
	fresh, err := w.create(l)
	if err != nil {
		return failed(err)
	}
	verdict, holds, err := w.judge(seeds)
	if err != nil {
		return failed(err)
	}
	fmt.Print(verdict)
	switch {
	case holds:
		fmt.Printf("\nSolved. This was the bug, and the diff that introduced it:\n\n%s\n", w.answer(l))
		if number < len(labs) {
			fmt.Printf("The next one: go run ./tools/lab %d\n", number+1)
		}
		// The report describes a failure that no longer happens.
		if err := os.RemoveAll(filepath.Join(w.directory, "report.html")); err != nil {
			return failed(err)
		}
		return 0
	case !fresh:
		return exitBroken
	}
	fmt.Printf(`
Lab %[1]d: %[2]s. Open the report in a browser, and find out why.

  go run ./tools/lab %[1]d --rule 6.2   does the bug break this section? docs/internals/tour.md lists them all
  go run ./tools/lab %[1]d --hint 1     there are %[3]d hints
  go run ./tools/lab %[1]d              checks what you have changed in _lab/%[1]d/raft
`, number, l.title, len(l.hints))
	return 0
}

func failed(err error) int {
	fmt.Fprintf(os.Stderr, "lab: %v\n", err)
	return exitFailed
}
