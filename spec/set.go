package spec

import "math/bits"

// The prover does not translate the functions of this file, and relies on the axioms in axioms.go instead.

// Server identifies one incarnation of a server, from 1 to ServersMax. A server that loses its
// disk gets a new number. Zero means none.
type Server uint8

// Nobody stands for no server, such as the vote of a server that has not voted.
const Nobody Server = 0

// ServersMax is the maximum number of server incarnations in the lifetime of a cluster.
const ServersMax = 63

// A Set is a set of servers.
type Set uint64

// SetOf returns the set of the given servers.
func SetOf(servers ...Server) Set {
	var set Set
	for _, i := range servers {
		set = set.with(i)
	}
	return set
}

func (set Set) has(i Server) bool { return set>>i&1 != 0 }

func (set Set) with(i Server) Set { return set | 1<<i }

func (set Set) union(other Set) Set { return set | other }

func (set Set) overlaps(other Set) bool { return set&other != 0 }

// common returns a server that is in both sets, if there is one.
func (set Set) common(other Set) Server {
	return Server(bits.TrailingZeros64(uint64(set&other)) & ServersMax)
}

func (set Set) count() int { return bits.OnesCount64(uint64(set)) }

func (set Set) isMajorityOf(voters Set) bool { return 2*(set&voters).count() > voters.count() }

// filter returns the members that meet a condition.
func (set Set) filter(meets func(Server) bool) (chosen Set) {
	// Each iteration handles the lowest member of rest, and rest &= rest - 1 then clears that member's bit.
	for rest := set; rest != 0; rest &= rest - 1 {
		if i := rest.common(rest); meets(i) {
			chosen = chosen.with(i)
		}
	}
	return chosen
}
