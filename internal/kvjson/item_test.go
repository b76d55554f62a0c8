package kvjson

import (
	"encoding/json"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
)

func TestASavedKeyIsImportedWithItsWholeTimeToLive(t *testing.T) {
	for _, value := range []string{"", "text", "\xff"} {
		item := ItemOf(&api.Item{Key: "a", Value: []byte(value), Revision: 7, TtlMs: 60_000}, true)
		saved, _ := json.Marshal(Reading{Item: item, Remaining: "3s", Unapplied: 1})
		got, err := ownEntry(saved)
		if want := (&api.Change{Key: "a", Value: []byte(value), TtlMs: 60_000}); err != nil || !proto.Equal(got, want) {
			t.Errorf("%s: got %v and %v, want %v", saved, got, err, want)
		}
	}
}
