package operations

import (
	"fmt"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/samples"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

func TestEveryRequestOfThePipelineHasAnOperation(t *testing.T) {
	requests := new(api.Question).ProtoReflect().Descriptor().Oneofs().ByName("request").Fields()
	for i := range requests.Len() {
		field, question := requests.Get(i), &api.Question{}
		question.ProtoReflect().Mutable(field)
		var o Operation
		if allocations := testing.AllocsPerRun(1000, func() { o = Of(question) }); allocations != 0 {
			t.Errorf("%T takes %v allocations", o, allocations)
		}
		if want := "/" + strings.TrimSuffix(string(field.Message().Name()), "Request"); !strings.HasSuffix(o.Method(), want) {
			t.Errorf("%s has the method %s, want %s", field.Name(), o.Method(), want)
		}
		var answer *api.Answer
		switch o := o.(type) {
		case Write:
			answer, _ = o.Answer(nil) // the kind of the answer is the same for a malformed response
		case Read:
			answer = o.Answer(kv.New(1).View(), 1)
		case OpenSession, Query:
			continue
		default:
			t.Fatalf("%T is neither a read nor a write", o)
		}
		if m := answer.ProtoReflect(); !m.Has(m.Descriptor().Fields().ByName(field.Name())) {
			t.Errorf("%s is answered with %v", field.Name(), answer)
		}
	}
}

func TestARangeSelectsKeysByPrefixOrBounds(t *testing.T) {
	k := kv.New(1)
	for _, key := range []string{"a", "b1", "b2", "b3", "c"} {
		samples.PutInto(k, key, []byte("v"))
	}
	for r, want := range map[*api.RangeRequest]string{
		{}:                           "a=v b1=v b2=v b3=v c=v ",
		{Prefix: "b"}:                "b1=v b2=v b3=v ",
		{Prefix: "b", After: "b1"}:   "b2=v b3=v ",
		{Prefix: "c", After: "a"}:    "c=v ",
		{From: "b2", To: "c"}:        "b2=v b3=v ",
		{Limit: 2, KeysOnly: true}:   "a= b1= more",
		{Prefix: "b", Limit: 3}:      "b1=v b2=v b3=v ",
		{Prefix: "b", From: "b2"}:    "refused",
		{Prefix: "b", To: "b2"}:      "refused",
		{From: "b3", KeysOnly: true}: "b3= c= ",
		{To: "b1"}:                   "a=v ",
	} {
		var got strings.Builder
		page := Range{r}.Answer(k.View(), 7).GetRange()
		for _, item := range page.GetItems() {
			fmt.Fprintf(&got, "%s=%s ", item.GetKey(), item.GetValue())
		}
		if page.GetMore() {
			got.WriteString("more")
		}
		if err := (Range{r}).Check(); (err != nil) != (want == "refused") || err == nil && got.String() != want {
			t.Errorf("%v: got %q and %v, want %q", r, &got, err, want)
		}
	}
}

func TestAPageEndsAfter1000ItemsOrWithTheItemThatExceeds1MiB(t *testing.T) {
	k := kv.New(1)
	for i := range 1001 {
		samples.PutInto(k, fmt.Sprint("many", i), nil)
	}
	samples.PutInto(k, "l1", make([]byte, kv.ValueBytesMax-len("l1")-16)) // it fills a page
	samples.PutInto(k, "l2", make([]byte, 100))
	samples.PutInto(k, "l3", nil)
	for prefix, want := range map[string]int{"many": 1000, "l": 2} {
		page := Range{&api.RangeRequest{Prefix: prefix}}.Answer(k.View(), 7).GetRange()
		if len(page.GetItems()) != want || !page.GetMore() {
			t.Errorf("%s: got %d items, want %d; more: %v", prefix, len(page.GetItems()), want, page.GetMore())
		}
	}
}

func TestAKeyThatIsTooLongIsRefusedWithoutBeingRepeated(t *testing.T) {
	for bytes, want := range map[int]string{0: "a key of 0 bytes", kv.KeyBytesMax: "is not UTF-8", kv.KeyBytesMax +
		1: "a key of 1025 bytes"} {
		if got := expect.ReasonAndText(CheckWrittenKey(strings.Repeat("\xff", bytes))); !strings.HasPrefix(got,
			protocol.BadKey) || !strings.Contains(got, want) {
			t.Errorf("%d bytes: got %.100s, want %s", bytes, got, want)
		}
	}
}
