package plan

import (
	"math/rand/v2"
	"slices"
	"time"
)

// A Load describes the workload of the clients.
type Load struct {
	// Each request is drawn from Calls, so a call that is listed twice is twice as likely. Routes has one element per caller.
	Calls  []Call
	Routes []Route

	Applications []Application

	Keys       int
	ValueBytes int             // ValueBytes is the maximum length of a long value.
	LongOneIn  int             // One in so many values is long.
	TTLs       []time.Duration // Each TTL is drawn up to a limit from this list. If the list is empty, callers set no TTL.
	ThinkTime  time.Duration   // ThinkTime is the limit of the random pause between a caller's requests.
	Deadlines  []time.Duration // A caller's timeout is drawn up to a limit from this list.

	Watchers, Mirrors, Contenders int
	// CrowdSize is the number of requests that are occasionally sent all at once, or 0 to send no such crowds.
	CrowdSize int
	// Duplicates makes callers resend earlier writes of a session much later, and reuse their sequence numbers for other writes.
	Duplicates bool
	// DeletesLockKeys makes callers also delete the keys of locks.
	DeletesLockKeys bool
	// Nulls makes callers send the unused field Transaction as null in their JSON commands for a typed state machine.
	Nulls bool
}

// A Call is a kind of request.
type Call string

// These are the kinds of request.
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

// These are the routes of callers. An InvalidWriter uses HTTP.
const (
	GoClient      Route = "go"
	GRPC          Route = "grpc"
	HTTP          Route = "http"
	OneShotClient Route = "script" // The caller creates a new Go client for each request.
	InvalidWriter Route = "mistaken"
	InProcess     Route = "in-process"
)

// drawLoad returns a workload that uses only a random subset of the API, so that the chosen calls interact often.
func drawLoad(random *rand.Rand, seed uint64, cluster *Cluster) Load {
	machine := cluster.Machine
	l := Load{
		Keys:       OneOf(random, 2, 4, 8, 16, 60),
		ValueBytes: OneOf(random, 100, 100, 600, 600, 600, 5_000, 5_000, 40_000, 400_000),
		ThinkTime:  time.Duration(OneOf(random, 400, 1000, 2000, 4000)) * time.Millisecond,
		Deadlines:  append(someOf(random, 20*time.Millisecond, 300*time.Millisecond, time.Second), 15*time.Second),
		CrowdSize:  OneOf(random, 0, 0, 10, 30, 100),
		Duplicates: random.IntN(3) > 0,
	}
	// TLS combined with long values and large crowds would make the seed about five times as expensive to simulate.
	if cluster.TLS || cluster.Access {
		l.ValueBytes, l.CrowdSize = min(l.ValueBytes, 40_000), min(l.CrowdSize, 30)
	}
	if l.LongOneIn = 10 + l.ValueBytes/5_000; l.ValueBytes <= 5_000 {
		l.LongOneIn = OneOf(random, 2, 10)
	}
	calls, routes := []Call{Get, Page, Put, Swap, Delete, Transact}, []Route{GoClient, GRPC, HTTP}
	if machine == Store {
		calls = append(calls, List)
		l.Watchers, l.Mirrors = OneOf(random, 0, 1, 2, 4), random.IntN(2)
		l.Contenders, l.DeletesLockKeys = []int{0, 2, 3}[seed/2%3], random.IntN(4) == 0
		if random.IntN(2) == 0 {
			l.TTLs, l.Calls = someOf(random, 2*time.Second, 10*time.Second, 5*time.Minute), []Call{Transact, Renew}
		}
	} else {
		routes = append(routes, InProcess)
	}
	if machine == Store && l.CrowdSize == 100 && l.ValueBytes < 1000 {
		l.Keys = OneOf(random, l.Keys, 400)
	}
	if machine == Typed { // Values stay short, because a typed state machine encodes each command many times.
		l.ValueBytes, l.Nulls = 100, random.IntN(2) == 0
	}
	l.Calls = slices.Concat(l.Calls, someOf(random, calls...), []Call{OneOf(random, Put, Transact), OneOf(random, Get, Page)})
	routes = append(someOf(random, routes...), GoClient)
	for range OneOf(random, 3, 6, 9) {
		l.Routes = append(l.Routes, OneOf(random, routes...))
	}
	l.Routes = append(l.Routes, OneOf(random, OneShotClient, InvalidWriter))
	return l
}

// someOf returns a random selection of about half of the values, which is never empty. A value may appear twice.
func someOf[T any](random *rand.Rand, values ...T) (some []T) {
	for len(some) == 0 {
		for _, value := range values {
			some = append(some, slices.Repeat([]T{value}, OneOf(random, 0, 0, 1, 2))...)
		}
	}
	return some
}
