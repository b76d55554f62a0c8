package firststate

import "github.com/driftless-raft/driftless/raft"

// A Source is the initial member whose state a cluster begins with.
type Source struct {
	Member raft.Member
	State  Fingerprint
}

// IsHeldBy reports whether a member with a fingerprint may apply the log to its own initial state.
//
// The source always may, even if its bytes have changed with a restart. State machines that can't be saved have no way
// to exchange their states, so they must rely on the application to start them alike.
func (s Source) IsHeldBy(member raft.Member, own Fingerprint) bool {
	neitherSaves := own.Fails && s.State.Version == 0
	isSame := own.Version != 0 && own.Sum == s.State.Sum && own.Digest == s.State.Digest
	return member == s.Member || isSame || neitherSaves
}
