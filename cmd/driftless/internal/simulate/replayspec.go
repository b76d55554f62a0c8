package simulate

import (
	"fmt"
	"io"

	"github.com/driftless-raft/driftless/internal/refinement"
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
		fmt.Fprintf(out, "specification: NOT followed after %d events\n", *r.Specified)
	case r.Unspecified != "":
		fmt.Fprintf(out, "specification: followed by %d events; the others can't be checked, because %s\n", *r.Specified, r.Unspecified)
	default:
		fmt.Fprintf(out, "specification: followed by all %d events\n", *r.Specified)
	}
	if r.withoutReads > 0 {
		fmt.Fprintf(out, "specification: reads are not checked in the last %d events, because a recording lacks messages\n",
			r.withoutReads)
	}
}
