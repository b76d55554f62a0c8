package simulate

import (
	"fmt"
	"io"

	"github.com/driftless-raft/driftless/internal/sim/refinement"
	"github.com/driftless-raft/driftless/internal/wording"
)

// checkSpecification adds the specification's verdict on journals that were replayed to their end.
func (r *ReplayResult) checkSpecification(journals []string) error {
	if !r.Equal || r.Halted {
		return nil
	}
	verdict, err := refinement.CheckJournals(journals)
	r.Specified, r.Unspecified, r.withoutReads = &verdict.Explained, verdict.Incomplete, verdict.WithoutReads
	if verdict.Refused != "" {
		r.Rule, r.What = "refinement", verdict.Refused
	}
	return err
}

func (r *ReplayResult) writeSpecification(out io.Writer) {
	switch {
	case r.Specified == nil:
	case r.Rule != "":
		fmt.Fprintf(out, "specification: NOT followed after %s\n", wording.Plural(*r.Specified, "event"))
	case r.Unspecified != "":
		fmt.Fprintf(out, "specification: followed by %s; the others can't be checked, because %s\n",
			wording.Plural(*r.Specified, "event"), r.Unspecified)
	default:
		fmt.Fprintf(out, "specification: followed by all %s\n", wording.Plural(*r.Specified, "event"))
	}
	if r.withoutReads > 0 {
		fmt.Fprintf(out, "specification: reads are not checked in the last %s, because a recording lacks messages\n",
			wording.Plural(r.withoutReads, "event"))
	}
}
