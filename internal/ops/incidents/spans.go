package incidents

import (
	"cmp"
	"slices"
	"sort"
)

// A span is a stretch of time, in Unix milliseconds.
type span struct{ from, to int64 }

func (s span) length() int64        { return s.to - s.from }
func (s span) grown(by int64) span  { return span{s.from - by, s.to + by} }
func (s span) overlaps(o span) bool { return s.from < o.to && o.from < s.to }

// spans are a set of times. Their methods need them as join returns them: sorted, and apart from each other.
type spans []span

// join returns the union of sets. It also merges spans that are at most gap apart.
func join(gap int64, sets ...spans) (joined spans) {
	all := slices.Concat(sets...)
	slices.SortFunc(all, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	for _, s := range all {
		switch last := len(joined) - 1; {
		case s.length() <= 0:
		case last >= 0 && s.from-joined[last].to <= gap:
			joined[last].to = max(joined[last].to, s.to)
		default:
			joined = append(joined, s)
		}
	}
	return joined
}

// touching returns the spans that overlap a window.
func (s spans) touching(window span) spans {
	s = s[sort.Search(len(s), func(i int) bool { return s[i].to > window.from }):]
	return s[:sort.Search(len(s), func(i int) bool { return s[i].from >= window.to })]
}

// within returns the parts inside some windows.
func (s spans) within(windows ...span) (inside spans) {
	for _, window := range windows {
		for _, one := range s.touching(window) {
			inside = append(inside, span{max(one.from, window.from), min(one.to, window.to)})
		}
	}
	return inside
}

func (s spans) minus(others ...spans) (left spans) {
	holes := join(0, others...)
	for _, one := range s {
		for _, hole := range holes.touching(one) {
			left, one.from = append(left, span{one.from, hole.from}), hole.to
		}
		left = append(left, one)
	}
	return left.atLeast(1)
}

func (s spans) atLeast(length int64) spans {
	return slices.DeleteFunc(slices.Clone(s), func(one span) bool { return one.length() < length })
}

func (s spans) length() (sum int64) {
	for _, one := range s {
		sum += one.length()
	}
	return sum
}

// fill reports whether the spans cover at least a third of a window.
func (s spans) fill(window span) bool { return 3*s.within(window).length() >= window.length() }

func (s spans) hull() span {
	if len(s) == 0 {
		return span{}
	}
	return span{s[0].from, s[len(s)-1].to}
}

func (s spans) extended(before, after int64) (longer spans) {
	for _, one := range s {
		longer = append(longer, span{one.from - before, one.to + after})
	}
	return join(0, longer)
}
