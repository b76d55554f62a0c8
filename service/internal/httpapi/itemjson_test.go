package httpapi

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/kvjson"
)

// The value is a padding, and then a repeated pattern, so that a short input can put any character across two pieces.
func FuzzItemsAreWrittenAsPackageJSONWritesThem(f *testing.F) {
	for padding := range uint16(5) {
		for _, pattern := range []string{"", "a", "é€😀", "\"\\\n\x00<\u2028\ufffd", "\xff", "é\x80"} {
			f.Add(`]","revision":,`, []byte(pattern), padding, uint16(9000))
			f.Add("key,", []byte(pattern), pieceBytes-padding, uint16(1))
		}
	}
	f.Fuzz(func(t *testing.T, key string, pattern []byte, padding, repeats uint16) {
		value := append(bytes.Repeat([]byte("p"), int(padding)), bytes.Repeat(pattern[:min(len(pattern), 16)], int(repeats))...)
		item := &api.Item{Key: key, Value: value, Revision: uint64(repeats), TtlMs: uint64(padding)}
		whole := kvjson.ItemOf(item, true)
		wantReading, _ := json.Marshal(kvjson.Reading{Item: whole, Remaining: "1s"})
		wantPage, _ := json.Marshal(page{Items: []kvjson.Item{whole, whole}, More: true})

		var got bytes.Buffer
		out := newItemWriter(&got)
		short, longValue := splitItem(item, true)
		out.add(kvjson.Reading{Item: short, Remaining: "1s"}, longValue)
		out.addPage(page{Items: []kvjson.Item{}, More: true}, []*api.Item{item, item}, true)
		err := out.flush()
		if want := string(wantReading) + string(wantPage); err != nil || got.String() != want {
			t.Errorf("got %d bytes (%v), want %d:\n%.300s\n%.300s", got.Len(), err, len(want), &got, want)
		}
	})
}
