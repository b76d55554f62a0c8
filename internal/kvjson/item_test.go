package kvjson

import (
	"encoding/json"
	"slices"
	"strings"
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

func TestTheProgressLineOfAListIsNotImported(t *testing.T) {
	var got []string
	list := `{"key":"a","value":"x","revision":1}` + "\n" + `{"revision":1,"progress":true}` + "\n"
	err := Export{}.Read(strings.NewReader(list), func(change *api.Change) error {
		got = append(got, change.GetKey())
		return nil
	})
	if want := []string{"a"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}
