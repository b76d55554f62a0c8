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
	Read  Right = iota // Read allows reading the keys with a prefix.
	Write              // Write allows changing the keys with a prefix.
	Query              // Query allows queries to a custom state machine.
	Apply              // Apply allows commands to a custom state machine.
)

var rightNames = [...]string{"read", "write", "query", "apply"}

func (r Right) String() string { return rightNames[r] }

// HasPrefix reports whether the right applies to keys, so that a rule must name a key prefix for it.
func (r Right) HasPrefix() bool { return r == Read || r == Write }

// Rules are the parsed access rules of one file.
type Rules struct {
	byName   map[string]*grants
	count    int
	checksum string
}

// grants are the key prefixes that one name is granted, indexed by right. Each list is sorted, and no prefix in it
// begins with another. A right to a custom state machine is stored as the empty prefix.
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

// add grants a right to a prefix, and the right that it includes. Prefixes must be added in sorted order.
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

// prefixOf returns the prefix that grants a right to a key, if there is one. The only candidate is the last prefix that
// does not sort after the key.
func (g *grants) prefixOf(right Right, key string) (string, bool) {
	at, isEqual := slices.BinarySearch(g[right], key)
	if isEqual || at == 0 {
		return key, isEqual
	}
	return g[right][at-1], strings.HasPrefix(key, g[right][at-1])
}

// Count returns the number of rules.
func (r *Rules) Count() int { return r.count }

// Checksum returns a checksum of the rules, which is equal for files that grant the same rights.
func (r *Rules) Checksum() string { return r.checksum }

// Compare returns an error if a server may allow requests that its cluster refuses. It takes the checksums of their
// access rules. An empty checksum means that there are no rules.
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

// Rights are all that the access rules grant to one caller.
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

// AllowRange reports whether all keys in [from, to) lie within one prefix that the caller may read. An empty to means
// that the range has no end. An empty range needs no right.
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
