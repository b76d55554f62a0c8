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

// uses remembers every state that was passed to [New], to catch a common mistake: reusing a state for a second server
// or for a restart. The server would replay its log onto a state that already includes those commands.
//
// It maps a useKey to a *use. The keys are weak pointers, and an entry is deleted when its state is garbage collected.
var uses sync.Map

type useKey struct {
	state weak.Pointer[byte]
	of    reflect.Type
}

// A use records how a state has been used by [New].
type use struct {
	first    [sha256.Size]byte // It is the hash of the state's JSON at the first call of New.
	machines atomic.Uint64     // It counts the Machines made for the state. Only the latest may apply commands.
}

// takeOver makes a new Machine the owner of a state, so that the state never gets a command twice. It panics if the
// state has changed since it was first passed to [New]. The Machine calls checkOwner before each command, which panics
// if a later Machine has taken the state over.
func takeOver(state any) (checkOwner func()) {
	v := reflect.ValueOf(state)
	if v.Type().Elem().Size() == 0 { // Distinct values of size zero may share an address.
		return func() {}
	}
	encoded, _ := marshal(state) // The first snapshot reports any error.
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
