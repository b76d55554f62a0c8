package raft

// assert panics with message if holds is false. It guards invariants that only a bug in this package or in its caller
// can break. Assertions stay on in production, because continuing with a broken invariant may lose data. Inlining would
// cost 32 bytes of a microcontroller's flash for each call.
//
//go:noinline
func assert(holds bool, message string) {
	if !holds {
		panic(message)
	}
}
