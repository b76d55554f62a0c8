package service

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/access"
)

func TestARequestIsAllowedOnlyIfTheRulesCoverAllOfIt(t *testing.T) {
	rules, err := access.Parse("shop write shop/\nshop read bank/\nshop query")
	mustSucceed(t, err)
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
