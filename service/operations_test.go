package service

import (
	"fmt"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

func TestEveryRequestOfThePipelineHasAnOperation(t *testing.T) {
	requests := new(api.Question).ProtoReflect().Descriptor().Oneofs().ByName("request").Fields()
	for i := range requests.Len() {
		field, question := requests.Get(i), &api.Question{}
		question.ProtoReflect().Mutable(field)
		var o operation
		if allocations := testing.AllocsPerRun(1000, func() { o = operationOf(question) }); allocations != 0 {
			t.Errorf("%T takes %v allocations", o, allocations)
		}
		if want := "/" + strings.TrimSuffix(string(field.Message().Name()), "Request"); !strings.HasSuffix(o.method(), want) {
			t.Errorf("%s has the method %s, want %s", field.Name(), o.method(), want)
		}
		var answer *api.Answer
		switch o := o.(type) {
		case write:
			answer, _ = o.answer(nil) // the kind of the answer is the same for a malformed response
		case read:
			answer = o.answer(newStoreMachine(1, 1).view(), 1)
		case openSessionOperation, queryOperation:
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
	k := unreplicatedStore(1)
	for _, key := range []string{"a", "b1", "b2", "b3", "c"} {
		k.storeDirectly(key, []byte("v"))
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
		page := rangeOperation{r}.answer(k.machine.view(), 7).GetRange()
		for _, item := range page.GetItems() {
			fmt.Fprintf(&got, "%s=%s ", item.GetKey(), item.GetValue())
		}
		if page.GetMore() {
			got.WriteString("more")
		}
		if err := (rangeOperation{r}).check(); (err != nil) != (want == "refused") || err == nil && got.String() != want {
			t.Errorf("%v: got %q and %v, want %q", r, &got, err, want)
		}
	}
}

func TestAPageEndsAfter1000ItemsOrWithTheItemThatExceeds1MiB(t *testing.T) {
	k := unreplicatedStore(1)
	for i := range 1001 {
		k.storeDirectly(fmt.Sprint("many", i), nil)
	}
	k.storeDirectly("l1", make([]byte, kv.ValueBytesMax-len("l1")-16)) // it fills a page
	k.storeDirectly("l2", make([]byte, 100))
	k.storeDirectly("l3", nil)
	for prefix, want := range map[string]int{"many": 1000, "l": 2} {
		page := rangeOperation{&api.RangeRequest{Prefix: prefix}}.answer(k.machine.view(), 7).GetRange()
		if len(page.GetItems()) != want || !page.GetMore() {
			t.Errorf("%s: got %d items, want %d; more: %v", prefix, len(page.GetItems()), want, page.GetMore())
		}
	}
}
