package failures

import "github.com/driftless-raft/driftless/internal/recording"

// A Causes tells the flight recorder why a client was refused, in the places where the service knows the cause. It only
// gives `driftless explain` a cause to name, and does not replace the [Counter], which counts all failures. A nil
// Causes records nothing.
type Causes func(recording.Kind)

// Note records the cause of one refusal.
func (r Causes) Note(why recording.Kind) {
	if r != nil {
		r(why)
	}
}
