// Package access has the rules that say which certificate may use which keys, and the format of their file.
//
// Invariants:
//
//   - A rule only grants. So their order does not matter, and a name without any has no right.
//   - Rules never change once they are parsed, and any goroutine may use them.
//   - No error quotes the file: every client can read a server's warnings, but must not learn others' prefixes.
package access

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A Right is what a rule grants.
type Right uint8

// The rights. Write includes Read, and Apply includes Query.
const (
	Read  Right = iota // the keys with a prefix
	Write              // the same
	Query              // a program's own machine
	Apply              // the same
)

var rightNames = [...]string{"read", "write", "query", "apply"}

func (r Right) String() string { return rightNames[r] }

// HasPrefix reports whether a right is one to keys.
func (r Right) HasPrefix() bool { return r == Read || r == Write }

// Rules are those of one file.
type Rules struct {
	byName   map[string]*grants
	count    int
	checksum string
}

// grants are the prefixes of one name, by right. They are sorted, and none begins with another. A right to a machine
// has the empty one.
type grants [len(rightNames)][]string

type rule struct {
	name   string
	right  Right
	prefix string
}

func rulesOf(list []rule) *Rules {
	slices.SortFunc(list, func(a, b rule) int { return strings.Compare(a.prefix, b.prefix) })
	r := &Rules{byName: map[string]*grants{}, count: len(list)}
	for _, one := range list {
		if r.byName[one.name] == nil {
			r.byName[one.name] = new(grants)
		}
		r.byName[one.name].add(one.right, one.prefix)
	}
	sum := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(r.byName)) {
		fmt.Fprintf(sum, "%+q%+q", name, *r.byName[name])
	}
	r.checksum = hex.EncodeToString(sum.Sum(nil)[:4])
	return r
}

// add needs the prefixes in their order.
func (g *grants) add(right Right, prefix string) {
	if _, covered := g.prefixOf(right, prefix); !covered {
		g[right] = append(g[right], prefix)
	}
	if right == Write {
		g.add(Read, prefix)
	}
	if right == Apply {
		g.add(Query, prefix)
	}
}

// prefixOf returns the prefix that gives a right to a key. Only the last one that sorts no later can.
func (g *grants) prefixOf(right Right, key string) (string, bool) {
	at, isEqual := slices.BinarySearch(g[right], key)
	if isEqual || at == 0 {
		return key, isEqual
	}
	return g[right][at-1], strings.HasPrefix(key, g[right][at-1])
}

// Count returns the number of rules.
func (r *Rules) Count() int { return r.count }

// Checksum is the same for files that grant the same.
func (r *Rules) Checksum() string { return r.checksum }

// Compare returns why a server may allow what its cluster refuses. It takes their checksums, which are empty without rules.
func Compare(ofCluster, ofServer string) error {
	switch {
	case ofCluster == "" || ofServer == ofCluster:
		return nil
	case ofServer == "":
		return errors.New("it has no access rules")
	}
	return fmt.Errorf("it has different access rules, with the checksum %s instead of %s", ofServer, ofCluster)
}

// Doubts describes the rules that do not do what they seem to.
func (r *Rules) Doubts(operators []string) (doubts []string) {
	if r.Of(operators...).Any() {
		doubts = append(doubts, "an access rule names an operator, whom no rule limits: "+
			"remove that name from the rules or from operators")
	}
	for name := range r.byName {
		if strings.Contains(name, "://") {
			return append(doubts, "an access rule names a URI, which matches only if it is a certificate's common name")
		}
	}
	return doubts
}

// Of returns the rights that some names have together.
func (r *Rules) Of(names ...string) (rights Rights) {
	for _, name := range names {
		if granted := r.byName[name]; granted != nil {
			rights.all = append(rights.all, granted)
		}
	}
	return rights
}

// Rights are those of one caller.
type Rights struct{ all []*grants }

// Any reports whether a rule names the caller.
func (r Rights) Any() bool { return len(r.all) > 0 }

// Allow reports whether the caller has a right to a key, and so to all keys that begin with it.
func (r Rights) Allow(right Right, key string) bool {
	for _, granted := range r.all {
		if _, covered := granted.prefixOf(right, key); covered {
			return true
		}
	}
	return false
}

// AllowRange reports whether the keys from one up to another lie within a prefix that the caller may read. An empty end
// stands for none. A range without keys needs no right.
func (r Rights) AllowRange(from, to string) bool {
	return to != "" && from >= to || slices.ContainsFunc(r.all, func(granted *grants) bool {
		prefix, covered := granted.prefixOf(Read, from)
		return covered && (prefix == "" || to != "" && to <= kv.PrefixEnd(prefix))
	})
}

// Include reports whether the caller may do all that some other rights allow.
func (r Rights) Include(other Rights) bool {
	for _, granted := range other.all {
		for right, prefixes := range granted {
			if slices.ContainsFunc(prefixes, func(prefix string) bool { return !r.Allow(Right(right), prefix) }) {
				return false
			}
		}
	}
	return true
}
