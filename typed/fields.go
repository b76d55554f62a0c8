package typed

import (
	"cmp"
	"encoding"
	"encoding/json"
	"iter"
	"reflect"
	"strings"
)

// fieldsOf yields the fields of a struct as package json sees them, each with its JSON name. The fields of embedded
// structs are included, and fields tagged "-" are not.
func fieldsOf(t reflect.Type) iter.Seq2[string, reflect.StructField] {
	return func(yield func(string, reflect.StructField) bool) { yieldFields(t, yield) }
}

func yieldFields(t reflect.Type, yield func(string, reflect.StructField) bool) bool {
	for field := range t.Fields() {
		tag, goesOn := field.Tag.Get("json"), true
		switch tagged, _, _ := strings.Cut(tag, ","); {
		case tag == "-":
		case field.Anonymous && tagged == "" && pointedTo(field.Type).Kind() == reflect.Struct:
			goesOn = yieldFields(pointedTo(field.Type), yield)
		default:
			goesOn = yield(cmp.Or(tagged, field.Name), field)
		}
		if !goesOn {
			return false
		}
	}
	return true
}

// fieldOf returns the struct field that a name in a JSON object selects, and the field's exact JSON name. Like package
// json, it prefers an exact match and otherwise ignores case.
func fieldOf(t reflect.Type, written string) (exact string, field reflect.StructField, found bool) {
	for name, candidate := range fieldsOf(t) {
		if name == written {
			return name, candidate, true
		}
		if !found && strings.EqualFold(name, written) {
			exact, field, found = name, candidate, true
		}
	}
	return exact, field, found
}

// pointedTo returns the type that remains after following all pointers, such as T for **T.
func pointedTo(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t
}

// decodesItself reports whether the structure of a type says nothing about its JSON, because the type has its own
// unmarshalling method or is an interface.
func decodesItself(t reflect.Type) bool {
	return implements[json.Unmarshaler](t) || implements[encoding.TextUnmarshaler](t) || t.Kind() == reflect.Interface
}
