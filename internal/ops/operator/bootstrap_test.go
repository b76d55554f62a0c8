package operator

import (
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

func TestTheAdviceAfterAPartialBootstrapNeverEmptiesAMajority(t *testing.T) {
	t.Parallel()
	refused, silent := status.Error(codes.FailedPrecondition, "its disk is full"), status.Error(codes.DeadlineExceeded, "no answer")
	for _, c := range []struct {
		told, all int
		err       error
		inUse     bool
	}{
		{0, 3, silent, false},
		{1, 3, refused, false},
		{1, 3, silent, true}, // the second may be one, too
		{2, 3, refused, true},
		{1, 2, refused, false},
		{2, 5, refused, false},
		{2, 5, silent, true},
	} {
		said := partialBootstrapAdvice(c.told, c.all, Server{7, "there:7400"}, c.err)
		if !strings.Contains(said, "cluster status") || !strings.Contains(said, "keep them") {
			t.Errorf("another command may have created a cluster meanwhile: %s", said)
		}
		if inUse := strings.Contains(said, "delete nothing") && strings.Contains(said, "keep them") && strings.Contains(said, "replace 7=there:7400"); inUse != c.inUse {
			t.Errorf("%d of %d founders, and then %v: %s", c.told, c.all, c.err, said)
		}
	}
}
