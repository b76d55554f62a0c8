package typed

import (
	"cmp"
	"encoding"
	"encoding/json"
	"iter"
	"reflect"
	"strings"
)

// fieldsOf yields the fields of a struct as JSON sees them, by their names there.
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

// fieldOf returns the field that a name in a text stands for, and its exact name.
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

// pointedTo returns a type without its pointers.
func pointedTo(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t
}

func decodesItself(t reflect.Type) bool {
	return implements[json.Unmarshaler](t) || implements[encoding.TextUnmarshaler](t) || t.Kind() == reflect.Interface
}
