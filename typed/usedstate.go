package typed

import (
	"crypto/sha256"
	"fmt"
	"reflect"
	"runtime"
	"sync"
	"sync/atomic"
	"weak"
)

// uses holds a *use by useKey for each state that was given to [New], until the state is collected.
var uses sync.Map

type useKey struct {
	state weak.Pointer[byte]
	of    reflect.Type
}

type use struct {
	first    [sha256.Size]byte // of the state's JSON
	machines atomic.Uint64     // how many were made around the state
}

// takeOver returns a function that a new machine calls before each command. Both panic where a state would get commands
// twice: if it was not reset after an earlier machine, or if two machines share it.
func takeOver(state any) (checkOwner func()) {
	v := reflect.ValueOf(state)
	if v.Type().Elem().Size() == 0 { // such values share an address
		return func() {}
	}
	encoded, _ := marshal(state) // a snapshot reports the error
	address, fresh := (*byte)(v.UnsafePointer()), &use{first: sha256.Sum256(encoded)}
	key := useKey{weak.Make(address), v.Type()}
	stored, known := uses.LoadOrStore(key, fresh)
	if !known {
		runtime.AddCleanup(address, func(key useKey) { uses.Delete(key) }, key)
	}
	u, _ := stored.(*use)
	if u.first != fresh.first {
		panic(fmt.Sprintf("typed: this %T has changed since it was given to New, and would get commands twice: make a new one", state))
	}
	number := u.machines.Add(1)
	return func() {
		if u.machines.Load() != number {
			panic(fmt.Sprintf("typed: two machines share this %T, which would get commands twice: make one for each", state))
		}
	}
}
