package plan

import (
	"math/rand/v2"
	"slices"
	"time"
)

// A Load is what the clients do.
type Load struct {
	// Calls are drawn for each request, so one may stand here several times. Routes has one for each caller.
	Calls  []Call
	Routes []Route

	Applications []Application

	Keys       int
	ValueBytes int             // the most that a long value has
	LongOneIn  int             // how rare those are, and odd ones
	TTLs       []time.Duration // the longest times to live that transactions give; none: no such key expires
	Think      time.Duration   // the longest pause of a caller while no fault begins or ends
	Deadlines  []time.Duration // the longest times after which a caller gives up

	Watchers, Mirrors, Contenders int
	// Crowd is how many requests come at once now and then, or 0.
	Crowd int
	// Duplicates: requests of sessions arrive again much later, and their numbers are used for other requests.
	Duplicates bool
	// Meddles: callers also delete the keys of locks.
	Meddles bool
	// Nulls: the commands of a typed machine have null for the fields that are not set.
	Nulls bool
}

// A Call is a kind of request.
type Call string

// The calls.
const (
	Get      Call = "get"
	Page     Call = "page"
	List     Call = "list"
	Put      Call = "put"
	Swap     Call = "swap"
	Delete   Call = "delete"
	Transact Call = "transact"
	Renew    Call = "renew"
)

// A Route is a way in which a caller reaches the cluster.
type Route string

// The routes.
const (
	GoClient  Route = "go"
	GRPC      Route = "grpc"
	HTTP      Route = "http"
	Script    Route = "script" // a new Go client for each request
	Mistaken  Route = "mistaken"
	InProcess Route = "in-process"
)

// drawLoad leaves much of the API out, so that the rest is dense.
func drawLoad(random *rand.Rand, seed uint64, cluster *Cluster) Load {
	machine := cluster.Machine
	l := Load{
		Keys:       OneOf(random, 2, 4, 8, 16, 60),
		ValueBytes: OneOf(random, 100, 100, 600, 600, 600, 5_000, 5_000, 40_000, 400_000),
		Think:      time.Duration(OneOf(random, 400, 1000, 2000, 4000)) * time.Millisecond,
		Deadlines:  append(someOf(random, 20*time.Millisecond, 300*time.Millisecond, time.Second), 15*time.Second),
		Crowd:      OneOf(random, 0, 0, 10, 30, 100),
		Duplicates: random.IntN(3) > 0,
	}
	if cluster.TLS || cluster.Access { // With long values and large crowds as well, such a seed would cost as much as five.
		l.ValueBytes, l.Crowd = min(l.ValueBytes, 40_000), min(l.Crowd, 30)
	}
	if l.LongOneIn = 10 + l.ValueBytes/5_000; l.ValueBytes <= 5_000 {
		l.LongOneIn = OneOf(random, 2, 10)
	}
	calls, routes := []Call{Get, Page, Put, Swap, Delete, Transact}, []Route{GoClient, GRPC, HTTP}
	if machine == Store {
		calls = append(calls, List)
		l.Watchers, l.Mirrors = OneOf(random, 0, 1, 2, 4), random.IntN(2)
		l.Contenders, l.Meddles = []int{0, 2, 3}[seed/2%3], random.IntN(4) == 0
		if random.IntN(2) == 0 {
			l.TTLs, l.Calls = someOf(random, 2*time.Second, 10*time.Second, 5*time.Minute), []Call{Transact, Renew}
		}
	} else {
		routes = append(routes, InProcess)
	}
	if machine == Store && l.Crowd == 100 && l.ValueBytes < 1000 {
		l.Keys = OneOf(random, l.Keys, 400)
	}
	if machine == Typed { // It encodes each command many times.
		l.ValueBytes, l.Nulls = 100, random.IntN(2) == 0
	}
	l.Calls = slices.Concat(l.Calls, someOf(random, calls...), []Call{OneOf(random, Put, Transact), OneOf(random, Get, Page)})
	routes = append(someOf(random, routes...), GoClient)
	for range OneOf(random, 3, 6, 9) {
		l.Routes = append(l.Routes, OneOf(random, routes...))
	}
	l.Routes = append(l.Routes, OneOf(random, Script, Mistaken))
	return l
}

// someOf draws about half of some values, and at least one. Some come twice.
func someOf[T any](random *rand.Rand, values ...T) (some []T) {
	for len(some) == 0 {
		for _, value := range values {
			some = append(some, slices.Repeat([]T{value}, OneOf(random, 0, 0, 1, 2))...)
		}
	}
	return some
}
