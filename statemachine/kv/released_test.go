package kv_test

import (
	"bytes"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/checks/released"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

func TestABackupOfAnEarlierReleaseHoldsEveryItemWithItsRevision(t *testing.T) {
	released.ForEach(t, func(t *testing.T, release string) {
		saved := released.Read(t, release+"/backup")
		store := kv.New(1)
		if damage := store.Load(saved); damage != statemachine.Intact {
			t.Fatal(damage)
		}
		var cluster released.Cluster
		released.Expect(t, release+"/cluster", &cluster)
		var last api.Answer // to the question for all keys
		if err := protojson.Unmarshal(cluster.Said[len(cluster.Said)-1].Answer, &last); err != nil {
			t.Fatal(err)
		}
		want := last.GetRange()
		if view := store.View(); view.Revision() != want.GetRevision() || view.Items() != len(want.GetItems()) {
			t.Errorf("%d items at revision %d, and there were %d at %d", view.Items(), view.Revision(), len(want.GetItems()), want.GetRevision())
		}
		for _, item := range want.GetItems() {
			if got, found := store.View().Get(item.GetKey()); !found || got.Revision != item.GetRevision() || !bytes.Equal(got.Value, item.GetValue()) {
				t.Errorf("%q is %+v, and was %v", item.GetKey(), got, item)
			}
		}
	})
}
