package kv_test

import (
	"fmt"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A key is put twice. The store holds the last value, and tells watchers of both.
func Example() {
	store := kv.New(100)
	for i, name := range []string{"Ada", "Grace"} {
		command, err := kv.Put("name", []byte(name))
		if err != nil {
			panic(err)
		}
		fmt.Println(kv.ParseResponse(store.Apply(raft.Index(i+1), command)))
	}

	item, found := store.View().Get("name")
	fmt.Println(string(item.Value), found)
	events, err := store.Events(nil, 0, 10)
	if err != nil {
		panic(err)
	}
	for _, event := range events {
		fmt.Printf("%d: %s is %s\n", event.Revision, event.Key, event.Value)
	}
	// Output:
	// done 1
	// done 2
	// Grace true
	// 1: name is Ada
	// 2: name is Grace
}
