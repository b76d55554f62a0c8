package raft_test

import (
	"reflect"
	"slices"
	"testing"
	"unsafe"

	"github.com/driftless-raft/driftless/raft"
)

// A fieldRecorder is a visitor that records every field that it is shown. It returns either the same values, or numbers
// of its own.
type fieldRecorder struct {
	fields  []int // the number of each field that was visited, combined with its element
	values  []uint64
	invents bool
}

// Visit implements [raft.Visitor].
func (f *fieldRecorder) Visit(field, element int, value uint64) uint64 {
	if f.invents {
		// Even the lowest byte of this value is large enough as the length of a full queue.
		value = 0x0101010101010101 * uint64(16+len(f.fields)%235)
	}
	f.fields, f.values = append(f.fields, field<<16|element), append(f.values, value)
	return value
}

// fieldsOf records all the fields of a node.
func fieldsOf(n *raft.Node) *fieldRecorder {
	f := new(fieldRecorder)
	n.Fields(f)
	return f
}

// savedFields gives a node the values that a fieldRecorder has kept.
type savedFields []uint64

// Visit implements [raft.Visitor].
func (s *savedFields) Visit(int, int, uint64) uint64 {
	value := (*s)[0]
	*s = (*s)[1:]
	return value
}

// expectEqualWhenReloaded loads the node's state as the replay of a journal does. Programs compare the two by ==.
func (s *server) expectEqualWhenReloaded() {
	saved, loaded := savedFields(fieldsOf(s.node()).values), new(raft.Node)
	if loaded.Fields(&saved); *loaded != *s.node() {
		s.tc.t.Errorf("server %d, saved and loaded: got %+v, want %+v", s.member.ID, *loaded, *s.node())
	}
}

// leaves calls do with the memory of every field that is neither a struct nor padding.
func leaves(v reflect.Value, name string, do func(name string, memory []byte)) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if field := v.Type().Field(i); field.Name != "_" {
				leaves(v.Field(i), name+"."+field.Name, do)
			}
		}
	case reflect.Array:
		for i := range v.Len() {
			leaves(v.Index(i), name, do)
		}
	default:
		do(name, unsafe.Slice((*byte)(v.Addr().UnsafePointer()), v.Type().Size()))
	}
}

func TestEveryFieldOfANodeIsShownToAVisitor(t *testing.T) {
	full := new(raft.Node)
	full.Fields(&fieldRecorder{invents: true})
	before := fieldsOf(full)
	missing := map[string]bool{}
	leaves(reflect.ValueOf(full).Elem(), "Node", func(name string, memory []byte) {
		memory[0] ^= 1
		if slices.Equal(fieldsOf(full).values, before.values) {
			missing[name] = true
		}
		memory[0] ^= 1
	})
	for name := range missing {
		t.Errorf("%s is not shown: put it at the end of a list in Node.Fields, so that recordings hold it", name)
	}
}

func TestEveryFieldHasANumberOfItsOwn(t *testing.T) {
	driver := new(raft.Driver)
	f := &fieldRecorder{invents: true}
	driver.Fields(f)
	slices.Sort(f.fields)
	for i, field := range f.fields[1:] {
		if field == f.fields[i] {
			t.Errorf("element %d of field %d is shown twice", field&0xffff, field>>16)
		}
	}
	if last := f.fields[len(f.fields)-1] >> 16; last > 255 {
		t.Errorf("field %d is beyond the numbers that recordings have place for", last)
	}
}

// Recordings identify fields by their numbers, so no field may be removed.
func TestADriverShowsTheFieldsThatRecordingsHoldAndKeepsWhatItIsGiven(t *testing.T) {
	driver, shown := new(raft.Driver), new(fieldRecorder)
	driver.Fields(&fieldRecorder{invents: true})
	driver.Fields(shown)
	kept := map[int]bool{}
	for i, field := range shown.fields {
		kept[field>>16] = kept[field>>16] || shown.values[i] != 0
	}
	for _, numbers := range [][2]int{
		{0, 7},
		{16, 25},
		{32, 42},
		{48, 57},
		{64, 71},
		{80, 82},
		{88, 89},
		{92, 94},
		{96, 107},
		{112, 116},
		{128, 144},
		{148, 156},
		{160, 168},
		{176, 181},
		{192, 202},
		{208, 210},
		{224, 230},
	} {
		for field := numbers[0]; field <= numbers[1]; field++ {
			if !kept[field] {
				t.Errorf("field %d is not shown, or not kept", field)
			}
		}
	}
}
