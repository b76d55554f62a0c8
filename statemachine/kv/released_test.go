package kv_test

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/checks/released"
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
		// This answers the question for all keys. Package api would make go mod tidy fetch gRPC for every user of a server.
		var last struct {
			Range struct {
				Revision uint64 `json:",string"`
				Items    []struct {
					Key      string
					Value    []byte
					Revision uint64 `json:",string"`
				}
			}
		}
		if err := json.Unmarshal(cluster.Said[len(cluster.Said)-1].Answer, &last); err != nil {
			t.Fatal(err)
		}
		want := last.Range
		if view := store.View(); view.Revision() != want.Revision || view.Items() != len(want.Items) {
			t.Errorf("%d items at revision %d, and there were %d at %d", view.Items(), view.Revision(), len(want.Items), want.Revision)
		}
		for _, item := range want.Items {
			if got, found := store.View().Get(item.Key); !found || got.Revision != item.Revision || !bytes.Equal(got.Value, item.Value) {
				t.Errorf("%q is %+v, and was %v", item.Key, got, item)
			}
		}
	})
}
