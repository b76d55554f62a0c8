package main

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
)

// These recognize a flag that asks for a duration or a size by its type, name or placeholder, or else by its help.
var (
	asksForDuration = regexp.MustCompile(`Duration|TIME|WHEN|DURATION|timeout|interval|seconds|ttl|-(for|every|ms) `)
	asksForSize     = regexp.MustCompile(`BYTES|SIZE|[KMG]IB|bytes|size|memory`)
	helpOfDuration  = regexp.MustCompile(`^(Time|Duration|Interval|How long)\b|in (milli)?seconds`)
	helpOfSize      = regexp.MustCompile(`^(Maximum s|S)ize\b|in (bytes|[KMG]iB)`)
)

// flagsWithoutUnits returns the flags that ask for a duration or a size, and refuse one with a unit.
func flagsWithoutUnits(k *kong.Kong) (found []string) {
	for _, command := range k.Model.Leaves(false) {
		for _, flag := range command.Flags {
			var sample string
			switch looks := fmt.Sprintln(flag.Name, flag.PlaceHolder, flag.Target.Type()); {
			case flag.IsBool(), flag.Name == "timeouts": // explore counts those.
				continue
			case asksForDuration.MatchString(looks), helpOfDuration.MatchString(flag.Help):
				sample = "1w2d"
			case asksForSize.MatchString(looks), helpOfSize.MatchString(flag.Help):
				sample = "1.5MiB"
			default:
				continue
			}
			if flag.Parse(kong.Scan(sample), reflect.New(flag.Target.Type()).Elem()) != nil {
				found = append(found, cli.CommandPath(command)+" --"+flag.Name)
			}
		}
	}
	return found
}

func TestEveryFlagForADurationOrASizeTakesUnits(t *testing.T) {
	k, err := commandLine(cli.Streams{})
	if err != nil {
		t.Fatal(err)
	}
	if got := flagsWithoutUnits(k); got != nil {
		t.Errorf("got %q without units, want none: use the type time.Duration, or the placeholder BYTES", got)
	}
}

func TestAFlagThatBypassesTheUnitsIsFound(t *testing.T) {
	var line struct {
		Run struct {
			CacheBytes int
			Grace      int `help:"Time to wait."`
		} `cmd:""`
	}
	k, err := cli.NewParser(&line, cli.Streams{})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := flagsWithoutUnits(k), []string{"run --cache-bytes", "run --grace"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
