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
