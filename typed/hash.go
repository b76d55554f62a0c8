package typed

import (
	"encoding"
	"encoding/json"
	"errors"
	"math/big"
	"reflect"

	jsonv2 "github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	jsonv1 "github.com/go-json-experiment/json/v1"

	"github.com/driftless-raft/driftless/internal/checksum"
)

// HashOfJSON encodes the state, and returns a hash of the result. Servers compare it from time to time.
//
// A different hash stops a server, so the hash leaves out each struct, map and slice that has its own marshalling method,
// except for a time, a [big.Int], a [json.RawMessage] and the key of a map. Such a method may encode equal values as
// different bytes, for example if it follows the order of a map or uses gob.
func (m *Machine) HashOfJSON() uint64 {
	encoded, _ := marshalComparable(m.state) // The next snapshot reports any error.
	return checksum.Digest(encoded)
}

func marshalComparable(state any) (_ []byte, err error) {
	defer recoverAs(&err)
	return jsonv2.Marshal(state, jsonv1.DefaultOptionsV1(), jsonv2.WithMarshalers(withoutVaryingParts))
}

var withoutVaryingParts = jsonv2.JoinMarshalers(
	jsonv2.MarshalToFunc(leaveOutIfVarying[json.Marshaler]),
	jsonv2.MarshalToFunc(leaveOutIfVarying[encoding.TextMarshaler]),
)

// leaveOutIfVarying writes null for a part whose bytes may vary. For any other part it asks for the usual encoding.
func leaveOutIfVarying[Marshaler any](to *jsontext.Encoder, pointer Marshaler) error {
	within, tokens := to.StackIndex(to.StackDepth())
	if isKey := within == '{' && tokens%2 == 0; isKey || !mayVary(reflect.TypeOf(pointer).Elem()) {
		return errors.ErrUnsupported
	}
	return to.WriteToken(jsontext.Null)
}

// mayVary reports whether the marshalling method of a type may encode equal values as different bytes.
func mayVary(t reflect.Type) bool {
	if isTime(t) || t == reflect.TypeFor[big.Int]() || t == reflect.TypeFor[json.RawMessage]() {
		return false
	}
	return t.Kind() == reflect.Struct || t.Kind() == reflect.Map || t.Kind() == reflect.Slice
}
