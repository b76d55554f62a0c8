package protocol

import "context"

type termKey struct{}

// OnlyInTerm returns a context whose commands a server refuses in any other term: another leader may have changed what the
// caller has checked. It is here so that package server exports nothing for it.
func OnlyInTerm(ctx context.Context, term uint64) context.Context {
	return context.WithValue(ctx, termKey{}, term)
}

// RequiredTerm returns the term of [OnlyInTerm], or 0.
func RequiredTerm(ctx context.Context) uint64 {
	term, _ := ctx.Value(termKey{}).(uint64)
	return term
}

type membersKey struct{}

// OnlyWithMembersOf returns a context whose change of members a server refuses if they have changed after a committed
// entry: a change names all members, and would undo the other.
func OnlyWithMembersOf(ctx context.Context, index uint64) context.Context {
	return context.WithValue(ctx, membersKey{}, index)
}

// MembersOutdated reports whether members that were set at an index contradict [OnlyWithMembersOf].
func MembersOutdated(ctx context.Context, index uint64) bool {
	seen, required := ctx.Value(membersKey{}).(uint64)
	return required && index > seen
}
