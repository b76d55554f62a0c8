package typed

import (
	"encoding/json"
	"math"
	"math/big"
	"reflect"
	"time"

	"github.com/driftless-raft/driftless/internal/checksum"
)

// HashOfTypedState returns a hash of the state's values, which servers compare from time to time.
//
// A different hash stops a server, so the hash covers only what a snapshot is sure to restore. It leaves out the fields
// that are tagged `json:"-"`, and each type that has its own marshalling method, except for [time.Time], [big.Int] and
// [json.RawMessage]. Equal values of such a type may differ both in memory and in their encoding.
func (m *Machine) HashOfTypedState() uint64 {
	h := hasher{layouts: layouts{}}
	if hash := h.hash(reflect.ValueOf(m.state), 0); !h.isTooDeep {
		return hash
	}
	return 0
}

// hashDepthMax ends the hashing of a state with a cycle. The next snapshot reports that cycle.
const hashDepthMax = 1000

// A hasher computes the hash of one state.
type hasher struct {
	layouts   layouts
	isTooDeep bool
}

// isHashedAsJSON reports whether a type's own marshalling method is known to encode equal values as the same bytes.
func isHashedAsJSON(t reflect.Type) bool {
	return t == reflect.TypeFor[time.Time]() || t == reflect.TypeFor[big.Int]() || t == reflect.TypeFor[json.RawMessage]()
}

func (h *hasher) hash(v reflect.Value, depth int) uint64 {
	h.isTooDeep = h.isTooDeep || depth > hashDepthMax
	switch l := h.layouts.of(v.Type()); {
	case h.isTooDeep:
		return 0
	case l.hasOwnEncoding:
		if !isHashedAsJSON(v.Type()) || !v.CanInterface() {
			return 0
		}
		if v.CanAddr() {
			v = v.Addr()
		}
		encoded, _ := marshal(v.Interface()) // The next snapshot reports any error.
		return checksum.Digest(encoded)
	case v.Kind() == reflect.String:
		return checksum.Digest([]byte(v.String()))
	case v.CanInt():
		return uint64(v.Int())
	case v.CanUint():
		return v.Uint()
	case v.CanFloat():
		return math.Float64bits(v.Float() + 0) // The addition turns -0 into 0, as a snapshot may.
	case v.Kind() == reflect.Bool && v.Bool():
		return 1
	default:
		return h.hashParts(v, l, depth+1)
	}
}

func (h *hasher) hashParts(v reflect.Value, l *layout, depth int) (hash uint64) {
	switch v.Kind() {
	case reflect.Struct:
		for _, i := range l.fields {
			hash = checksum.Mix(hash, h.hash(v.Field(i), depth))
		}
	case reflect.Slice, reflect.Array:
		if v.Type() == reflect.TypeFor[[]byte]() {
			return checksum.Digest(v.Bytes())
		}
		for i := range v.Len() {
			hash = checksum.Mix(hash, h.hash(v.Index(i), depth))
		}
	case reflect.Map:
		for key, value := range v.Seq2() { // A sum does not depend on the order.
			hash += checksum.Mix(checksum.Mix(0, h.hash(key, depth)), h.hash(value, depth))
		}
	case reflect.Pointer:
		if !v.IsNil() {
			return checksum.Mix(0, h.hash(v.Elem(), depth))
		}
	default:
	}
	return hash
}
