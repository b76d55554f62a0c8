package operator

import (
	"reflect"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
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

func TestANamedBootstrapIsCompletedAndAnotherOneOfEmptyServersIsNew(t *testing.T) {
	ids, empty := []uint32{1, 2, 3}, &api.StatusResponse{}
	begun, other, _ := namedPlan("once", ids, []*api.StatusResponse{empty, empty, empty})
	again, _, _ := namedPlan("once", ids, []*api.StatusResponse{empty, empty, empty})
	if other != 0 || again.Cluster == begun.Cluster {
		t.Errorf("the same servers, emptied, are cluster %x as before", again.Cluster)
	}
	first := &api.StatusResponse{Cluster: begun.Cluster, Id: 1, Incarnation: begun.Members[0].Incarnation}
	if completed, _, _ := namedPlan("once", ids, []*api.StatusResponse{first, empty, empty}); !reflect.DeepEqual(completed, begun) {
		t.Errorf("what was begun as %+v is completed as %+v", begun, completed)
	}
	if f, other, _ := namedPlan("another", ids, []*api.StatusResponse{first, empty, empty}); other != begun.Cluster {
		t.Errorf("another founding would complete it: %+v", f)
	}
}

func TestANamedBootstrapFailsIfItsServersBelongToTwoClusters(t *testing.T) {
	_, _, err := namedPlan("once", []uint32{1, 2, 3}, []*api.StatusResponse{{Cluster: 7}, {}, {Cluster: 8}})
	if err == nil || !strings.Contains(err.Error(), "server 3 belongs to cluster 0000000000000008, and another to 0000000000000007") {
		t.Error(err)
	}
}
