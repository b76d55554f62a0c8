// Package panics finds the origin of a panic in a stack trace.
package panics

import (
	"path/filepath"
	"strings"
)

// Origin formats the frames below the first panic in the output of
// debug.Stack, innermost first. It stops after most frames or, if own is not
// empty, at the first function with that prefix.
func Origin(stack string, most int, own string) string {
	lines := strings.Split(stack, "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, "panic(") {
			lines = lines[i+2:]
			break
		}
	}
	var calls []string
	for i := 0; i+1 < len(lines) && len(calls) < most; i += 2 {
		function := lines[i][strings.LastIndex(lines[i], "/")+1:]
		if own != "" && strings.HasPrefix(function, own) {
			break
		}
		if strings.HasPrefix(function, "runtime.") || strings.HasPrefix(function, "panic(") {
			continue
		}
		function, _, _ = strings.Cut(function, "(0x")
		function, _, _ = strings.Cut(function, "({")
		function = strings.TrimSuffix(function, "(...)") // An inlined function has this suffix.
		place, _, _ := strings.Cut(strings.TrimSpace(lines[i+1]), " +")
		calls = append(calls, function+" "+filepath.Base(place))
	}
	return strings.Join(calls, " < ")
}
