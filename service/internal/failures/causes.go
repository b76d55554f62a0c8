package failures

import "github.com/driftless-raft/driftless/internal/recording"

// A Causes tells the flight recorder why a client is refused, where the service knows that. It only gives
// `driftless explain` a cause: a [Counter] counts all failures. Nil records nothing.
type Causes func(recording.Kind)

// Note records one refusal.
func (r Causes) Note(why recording.Kind) {
	if r != nil {
		r(why)
	}
}
