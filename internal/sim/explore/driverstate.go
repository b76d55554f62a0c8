package explore

import (
	"fmt"

	"github.com/driftless-raft/driftless/raft"
)

// A driverState holds the values that [raft.Driver.Fields] visits, each field at a fixed position. The explorer
// compares and rewrites this form, so it does not depend on the driver's memory layout.
type driverState [driverStateWords]uint64

// These are the numbers of the fields that the explorer reads or normalizes. The numbers are assigned in
// raft/state_visitor.go and never change. TestTheExplorerKnowsEveryFieldOfTheCore fails if the core gains a field that
// the explorer does not know.
const (
	fieldReleasedBytes = 6 // the running total of entry bytes, up to the entries that still count as uncommitted
	fieldTotalBytes    = 7

	fieldCompactionWrite = 33
	fieldIssued          = 36
	fieldPersisted       = 37
	fieldHardStateWrite  = 38
	fieldRound           = 39
	fieldConfirmed       = 40
	fieldReadRequest     = 41
	fieldReadAnswered    = 42

	fieldNow           = 48
	fieldNoVoteBefore  = 49
	fieldLeaderContact = 50
	fieldElection      = 51
	fieldHeartbeat     = 52
	fieldTransfer      = 53
	fieldPendingSince  = 54
	fieldRoundStart    = 55
	fieldRequestedAt   = 56
	fieldFreshAt       = 57
	fieldTimeout       = 82

	fieldPreVotes   = 72
	fieldUnfit      = 73
	fieldSuccession = 95 // the node's phase in the election after a hint that its leader is gone, or 0 without a hint
	fieldForced     = 98
	fieldRetrying   = 108

	fieldUncommitted      = 163 // the length of the queue of uncommitted batches
	fieldUncommittedTotal = 165
	fieldWrites           = 166 // the length of the queue of pending writes
	fieldWritesNumber     = 167

	// A leader keeps these fields for each member's slot.
	fieldEchoedRound = 176
	fieldSentInRound = 179
	fieldEchoedStart = 180
	fieldContact     = 181
	fieldPeers       = 192
	fieldPeersLast   = 210

	// These fields belong to the driver, and not to its node.
	fieldDurable       = 225
	fieldWantsSnapshot = 228
)

// Symmetry reduction must rename the servers in these fields. Each range includes both of its ends.
var (
	// fieldsMember is the range of the fields that hold a single member.
	fieldsMember = [2]int{112, 116}
	// fieldsSlots are the ranges of the fields that hold a set of slots.
	fieldsSlots = [][2]int{{64, fieldUnfit}, {128, 130}, {132, 134}, {141, 143}, {153, 155}}
	// fieldsBySlot are the fields that have an element, or a queue of elements, for each slot of a configuration. In
	// the first five fields, the elements are values of type [raft.Member].
	fieldsBySlot = []int{
		131, 135, 144, 156, fieldPeers, fieldEchoedRound, 177, 178, fieldSentInRound, fieldEchoedStart, fieldContact,
		193, 194, 195, 196, 197, 198, 199, 200, 201, 202, 203, 204, 205, 206, 207, 208, 209, fieldPeersLast,
	}
)

const (
	fieldsMax        = 256
	inflightMax      = 16 // the most Append messages in flight to one peer
	driverStateWords = fieldsMax + 4*logMax + 2*versionsMax + 27*nodesMax + 2*nodesMax*inflightMax
)

// A fieldRange is the position of a field's elements in a driverState.
type fieldRange struct{ from, count int }

// fieldRanges holds the position of every field, by field number. Most fields have one element. A field in fieldsBySlot
// has room for nodesMax slots, and a queue has room for its greatest length.
var fieldRanges = func() (all [fieldsMax]fieldRange) {
	for field := range all {
		all[field].count = 1
	}
	for _, field := range fieldsBySlot {
		all[field].count = nodesMax
	}
	for field, count := range map[int]int{
		161: logMax, 162: logMax, 164: logMax, fieldUncommittedTotal: logMax, fieldWritesNumber: versionsMax, 168: versionsMax,
		209: nodesMax * inflightMax, fieldPeersLast: nodesMax * inflightMax,
	} {
		all[field].count = count
	}
	for field := 1; field < fieldsMax; field++ {
		all[field].from = all[field-1].from + all[field-1].count
	}
	return all
}()

// of returns the elements of a field.
func (d *driverState) of(field int) []uint64 {
	p := fieldRanges[field]
	return d[p.from : p.from+p.count]
}

// at returns the address of a field's first element.
func (d *driverState) at(field int) *uint64 { return &d[fieldRanges[field].from] }

// element returns the address of a field's element, or nil if the state has no room for the element. For the queues of
// Append messages in flight, the low byte of the argument element is the position in the queue, and the higher bits are
// the peer's slot.
func (d *driverState) element(field, element int) *uint64 {
	if element > 0xff {
		element = element>>8*inflightMax + element&0xff
	}
	if p := &fieldRanges[field]; element < p.count {
		return &d[p.from+element]
	}
	return nil
}

// Visit implements [raft.Visitor] by saving each value.
func (d *driverState) Visit(field, element int, value uint64) uint64 {
	if at := d.element(field, element); at != nil {
		*at = value
	} else if value != 0 && fieldRanges[field].count != nodesMax && fieldRanges[field].count != nodesMax*inflightMax {
		panic(fmt.Sprintf("explore: field %d has an element %d: add it to fieldRanges in internal/sim/explore/driverstate.go", field, element))
	}
	return value // a visitor that only saves must return each value unchanged
}

// A stateLoader is a [raft.Visitor] that loads a driverState into a driver, by returning the saved value of each field.
type stateLoader driverState

// Visit implements [raft.Visitor].
func (l *stateLoader) Visit(field, element int, _ uint64) uint64 {
	if at := (*driverState)(l).element(field, element); at != nil {
		return *at
	}
	return 0
}

// save copies the driver's state into s.fields and s.held.
func (s *server) save() {
	s.fields = driverState{}
	s.held = append(s.held[:0], s.driver.Fields(&s.fields)...)
}

// load replaces the driver by a newly started driver, and copies s.fields and s.held into it.
func (s *server) load() {
	s.driver = s.fresh
	copy(s.driver.Fields((*stateLoader)(&s.fields)), s.held)
}

// instant returns a field as an Instant.
func (s *server) instant(field int) raft.Instant { return raft.Instant(*s.fields.at(field)) }
