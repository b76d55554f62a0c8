package behaviourhash

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"hash"
	"reflect"

	"github.com/driftless-raft/driftless/raft"
)

// A hasher hashes all values that it is given. It skips zero fields, so adding a field
// that stays zero does not change the hash.
type hasher struct {
	sum    hash.Hash
	buffer []byte
	names  map[reflect.Type][]string // of structures' fields
}

func newHasher() *hasher {
	return &hasher{sum: sha256.New(), names: map[reflect.Type][]string{}}
}

// result is the hash in hexadecimal.
func (r *hasher) result() string {
	r.flush()
	return hex.EncodeToString(r.sum.Sum(nil))[:16]
}

func (r *hasher) flush() {
	_, _ = r.sum.Write(r.buffer) // which never fails
	r.buffer = r.buffer[:0]
}

// number adds a number.
func (r *hasher) number(n uint64) {
	if len(r.buffer) > 1<<16 {
		r.flush()
	}
	r.buffer = binary.AppendUvarint(r.buffer, n)
}

// numbers adds some numbers.
func (r *hasher) numbers(numbers ...uint64) {
	for _, n := range numbers {
		r.number(n)
	}
}

// refusal adds a refusal.
func (r *hasher) refusal(refusal raft.Refusal) {
	r.numbers(uint64(refusal.Code), uint64(refusal.Node), uint64(refusal.Index), uint64(refusal.Term))
}

// effects adds a step's effects.
func (r *hasher) effects(out *raft.Effects) {
	messages := out.Messages[:out.Count]
	r.value(reflect.ValueOf(out).Elem())
	for i := range messages {
		r.value(reflect.ValueOf(&messages[i]).Elem())
	}
}

// value adds a value that has no pointers but those to structures.
func (r *hasher) value(v reflect.Value) {
	switch v.Kind() {
	case reflect.Bool:
		r.number(1) // it is not zero
	case reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		r.number(v.Uint())
	case reflect.Int32:
		r.number(uint64(v.Int()))
	case reflect.Pointer:
		r.value(v.Elem())
	case reflect.Slice:
		r.number(uint64(v.Len()))
		if v.Type().Elem().Kind() != reflect.Uint8 { // for bytes only the length counts
			r.elements(v)
		}
	case reflect.Array:
		r.elements(v)
	case reflect.Struct:
		for i, name := range r.fields(v.Type()) {
			if f := v.Field(i); name != "" && !f.IsZero() {
				r.buffer = append(r.buffer, name...)
				r.value(f)
			}
		}
		r.number(0)
	default:
		panic("a value of kind " + v.Kind().String() + " can't be noted")
	}
}

func (r *hasher) elements(v reflect.Value) {
	for i := range v.Len() {
		if e := v.Index(i); !e.IsZero() {
			r.number(uint64(i))
			r.value(e)
		}
	}
}

// fields are the names of a structure's fields, empty for those that are left out:
// padding, and the messages of effects, of which only some count.
func (r *hasher) fields(t reflect.Type) []string {
	names, known := r.names[t]
	if !known {
		for f := range t.Fields() {
			name := f.Name
			if name == "_" || t == reflect.TypeFor[raft.Effects]() && name == "Messages" {
				name = ""
			}
			names = append(names, name)
		}
		r.names[t] = names
	}
	return names
}
