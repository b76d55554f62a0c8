package guard

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/access"
	"github.com/driftless-raft/driftless/service/internal/expect"
)

func TestARequestIsAllowedOnlyIfTheRulesCoverAllOfIt(t *testing.T) {
	rules, err := access.Parse("shop write shop/\nshop read bank/\nshop query")
	expect.Success(t, err)
	for request, want := range map[proto.Message]bool{
		&api.TransactRequest{Changes: []*api.Change{{Key: "shop/a"}, {Key: "shop/b"}}}: true,
		&api.TransactRequest{Changes: []*api.Change{{Key: "shop/a"}, {Key: "bank/a"}}}: false,

		&api.RangeRequest{From: "bank/a", To: "bank/b"}: true,
		&api.RangeRequest{From: "bank/a", To: "shop/b"}: false,

		&api.QueryRequest{}:        true,
		&api.ApplyRequest{}:        false,
		requestOf(&api.Question{}): false,
	} {
		if got := lackOf(rules.Of("shop"), request) == nil; got != want {
			t.Errorf("%T %[1]v: got allowed = %t, want %t", request, got, want)
		}
	}
}

func TestEachKindOfQuestionHasADecision(t *testing.T) {
	q := &api.Question{}
	kinds := q.ProtoReflect().Descriptor().Oneofs().ByName("request").Fields()
	for i := range kinds.Len() {
		if q.ProtoReflect().Mutable(kinds.Get(i)); lackOf(access.Rights{}, requestOf(q)) == lacksDecision {
			t.Errorf("got no decision for %s, want one in needs.go", kinds.Get(i).Name())
		}
	}
}

func TestFieldsThatWereNotDecidedAreNotForwarded(t *testing.T) {
	want := &api.PipelineRequest{Questions: []*api.Question{{Number: 1}}}
	got := proto.CloneOf(want)
	got.GetQuestions()[0].ProtoReflect().SetUnknown([]byte{15 << 3, 1})
	if dropUndecided(got); !proto.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestARefusalQuotesOnlyTheStartOfALongKey(t *testing.T) {
	start := strings.Repeat("k", 200)
	if got, want := shownKey(start+"k"), start+"…"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
