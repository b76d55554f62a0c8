package statemachine

// A Digester is a state machine that keeps a digest, which is a hash of its state. Servers compare their digests to
// detect that their states have diverged, and a server stops if its digest differs from the majority's.
//
// A [Streaming] state machine needs only the Digest method. Name that method in [Declared.Digest], and read there how
// to add a digest to an existing cluster.
type Digester interface {
	Machine
	// Digest returns the hash of the current state. Equal states must have equal digests on every server and in every
	// version of the application. Different states should have different digests, except by rare chance.
	//
	// A server calls Digest after each command, so it must be very cheap: keep the sum of the hashes of all items, and
	// update the sum whenever an item changes. Digest must not overwrite the response that Apply has just returned.
	Digest() uint64
}
