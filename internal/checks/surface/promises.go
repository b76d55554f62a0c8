package surface

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Promises are what programs may rely on: names, such as "driftless kv get --timeout", with
// what they mean, such as "duration, default 10s".
type Promises map[string]string

// Add lists a name with its meaning: what it is, and restrictions that a program must respect.
// Empty ones are left out.
func (p Promises) Add(name, is string, restrictions ...string) {
	for _, restriction := range restrictions {
		if restriction != "" {
			is += "; " + restriction
		}
	}
	p[name] = is
}

// String writes a line for each promise, in order.
func (p Promises) String() string {
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(p)) {
		text.WriteString(line(name, p[name]) + "\n")
	}
	return text.String()
}

func line(name, meaning string) string {
	if meaning == "" {
		return name
	}
	return name + " = " + meaning
}

// parse reads what [Promises.String] has written.
func parse(text string) Promises {
	p := Promises{}
	for line := range strings.Lines(text) {
		name, meaning, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " = ")
		p[name] = meaning
	}
	return p
}

// isCompatible reports whether a meaning is backward compatible with the released
// one.
func isCompatible(released, now string) bool {
	was, is := strings.Split(released, "; "), strings.Split(now, "; ")
	called := strings.HasPrefix(was[0], "func") && is[0] == "var "+was[0] // a variable can be called, too
	if is[0] != was[0] && !called {
		return false
	}
	for _, restriction := range is[1:] {
		if !slices.ContainsFunc(was[1:], func(known string) bool { return loosens(known, restriction) }) {
			return false
		}
	}
	return true
}

// loosens reports whether every program that respects known also respects
// restriction.
func loosens(known, restriction string) bool {
	if known == restriction {
		return true
	}
	rule := func(prefix string) (was, is string, both bool) {
		was, before := strings.CutPrefix(known, prefix)
		is, now := strings.CutPrefix(restriction, prefix)
		return was, is, before && now
	}
	within := func(some, all string) bool {
		known := strings.Split(all, ", ")
		return !slices.ContainsFunc(strings.Split(some, ", "), func(one string) bool { return !slices.Contains(known, one) })
	}
	if was, is, both := rule("needs "); both {
		return within(is, was)
	}
	if was, is, both := rule("one of "); both {
		return within(was, is)
	}
	if was, is, both := rule("from "); both {
		return number(is) <= number(was)
	}
	if was, is, both := rule("up to "); both {
		return number(is) >= number(was)
	}
	return false
}

func number(text string) (value float64) {
	_, _ = fmt.Sscan(text, &value) // our own lines hold numbers there
	return value
}
