package raft

// assert panics if the node is in a state that no input can lead to. Assertions stay on in production, because
// continuing in such a state may lose data. Inlining would cost 32 bytes of a microcontroller's flash for each call.
//
//go:noinline
func assert(holds bool, message string) {
	if !holds {
		panic(message)
	}
}
