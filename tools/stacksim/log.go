package main

import (
	"strings"
	"time"
)

// timeOf parses the timestamp at the start of a line of a run's log. The lines of stack traces have no timestamp.
func timeOf(line string) (at time.Duration, known bool) {
	seconds, _, _ := strings.Cut(strings.TrimLeft(line, " "), " ")
	at, err := time.ParseDuration(seconds + "s")
	return at, err == nil
}

func lastTime(log string) (last time.Duration) {
	for line := range strings.Lines(log) {
		if at, known := timeOf(line); known {
			last = at
		}
	}
	return last
}

// commonLines returns the longest common prefix of two logs, in whole lines.
func commonLines(a, b string) string {
	length := 0
	for line := range strings.Lines(a) {
		if !strings.HasPrefix(b[length:], line) {
			break
		}
		length += len(line)
	}
	return a[:length]
}

// excerpt returns the last lines that were logged up to the given time, followed by the first lines of any stack traces.
func excerpt(log string, until time.Duration) string {
	const linesMax = 60
	var before, stacks []string
	for line := range strings.Lines(log) {
		if at, known := timeOf(line); !known {
			stacks = append(stacks, line)
		} else if at <= until+time.Microsecond { // The log rounds times to microseconds.
			before = append(before, line)
		}
	}
	return strings.Join(append(before[max(0, len(before)-linesMax):], stacks[:min(len(stacks), linesMax)]...), "")
}
