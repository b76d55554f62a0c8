package typed

import (
	"encoding/json"
	"reflect"
)

// A layout says how the values of a type are copied and hashed.
type layout struct {
	// flat says that an assignment copies a value, because the value refers to nothing that can change.
	flat bool
	// hasOwnEncoding says that the type has its own marshalling method.
	hasOwnEncoding bool
	// opaque says that a value can't be copied: its type encodes itself, and only the type's author knows what its
	// references mean.
	opaque bool
	// fields are the indexes of a struct's fields, except for those that JSON leaves out.
	fields []int
}

// layouts remembers the layout of each type, because reflection is too slow to repeat for each value.
type layouts map[reflect.Type]*layout

func (all layouts) of(t reflect.Type) *layout {
	if known := all[t]; known != nil {
		return known
	}
	l := &layout{hasOwnEncoding: encodesItself(reflect.PointerTo(t))}
	switch kind := t.Kind(); {
	case kind <= reflect.Complex128, kind == reflect.String, isTime(t):
		l.flat = true
	case kind == reflect.Array:
		l.flat = all.of(t.Elem()).flat
	case kind == reflect.Struct:
		l.flat = true
		for field := range t.Fields() {
			kept := field.Tag.Get("json") != "-"
			if kept {
				l.fields = append(l.fields, field.Index[0])
			}
			l.flat = l.flat && kept && all.of(field.Type).flat
		}
	}
	l.opaque = !l.flat && t != reflect.TypeFor[json.RawMessage]() && l.hasOwnEncoding
	all[t] = l
	return l
}
