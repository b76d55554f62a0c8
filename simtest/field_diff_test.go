package simtest_test

import (
	"bytes"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/simtest"
)

type shop struct {
	orders  map[string]order
	open    map[int]struct{}
	queue   []int
	note    []byte
	since   time.Time
	served  atomic.Int64
	self    *shop
	foreign bytes.Buffer
}

type order struct{ due time.Time }

func TestDifferingFieldsAreNamedWithTheirValues(t *testing.T) {
	noon := time.Date(2030, 1, 2, 12, 0, 0, 0, time.UTC)
	for want, change := range map[string]func(*shop){
		`shop.orders["a"].due is 2030-01-02T12:00:00Z instead of missing`: func(s *shop) {
			s.orders = map[string]order{"a": {noon}, "b": {noon}}
		},
		`shop.open[7] is present instead of missing`: func(s *shop) { s.open = map[int]struct{}{7: {}} },
		`shop.queue[0] is 3 instead of missing`:      func(s *shop) { s.queue = []int{3} },
		`shop.note is "hi" instead of missing`:       func(s *shop) { s.note = []byte("hi") },
		`shop.served is 2 instead of 0`:              func(s *shop) { s.served.Add(2) },
	} {
		changed := new(shop)
		change(changed)
		if got := simtest.DifferingFields(changed, new(shop)); !slices.Equal(got, []string{want}) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestDifferencesThatMeanNothingAreLeftOut(t *testing.T) {
	got := &shop{orders: map[string]order{}, queue: []int{}, note: []byte{}, since: time.Unix(1, 0)}
	got.self = got
	got.foreign.WriteString("a cache")
	if fields := simtest.DifferingFields(got, &shop{since: time.Unix(2, 0)}, &shop{since: time.Unix(3, 0)}); fields != nil {
		t.Errorf("got %q", fields)
	}
	if fields := simtest.DifferingFields(nil, (*shop)(nil)); fields != nil {
		t.Errorf("got %q", fields)
	}
}
