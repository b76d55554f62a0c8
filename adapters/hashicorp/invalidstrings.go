package hashicorp

import (
	"bytes"
	"encoding"
	"encoding/json"
	"reflect"
	"unicode/utf8"
)

// changesString reports whether the JSON encoding has replaced invalid UTF-8 with U+FFFD. The encoded bytes alone can't
// tell, because whether that character is escaped depends on the version of Go, and all servers must return the same
// response.
func changesString(response any, encoded []byte) bool {
	return hasReplacement(encoded) && hasInvalidString(reflect.ValueOf(response), false, visited{})
}

func hasReplacement(encoded []byte) bool {
	return bytes.Contains(encoded, []byte("\ufffd")) || bytes.Contains(encoded, []byte(`\ufffd`))
}

// hasInvalidString searches the parts of a value that JSON encodes for invalid UTF-8. A value with its own MarshalJSON
// method may encode any of its fields, so anyField is set inside such a value.
func hasInvalidString(v reflect.Value, anyField bool, seen visited) bool {
	if !v.IsValid() || !seen.visit(v, anyField) {
		return false
	}
	if v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
		return hasInvalidString(v.Elem(), anyField, seen)
	}
	if !anyField {
		// The errors are ignored, because encoding the whole response has already reported them.
		switch own := withMethods(v).(type) {
		case json.Marshaler:
			encoded, _ := own.MarshalJSON()
			return hasReplacement(encoded) && hasInvalidString(v, true, seen)
		case encoding.TextMarshaler:
			text, _ := own.MarshalText()
			return !utf8.Valid(text)
		}
	}
	switch v.Kind() {
	case reflect.String:
		return !utf8.ValidString(v.String())
	case reflect.Slice, reflect.Array, reflect.Map:
		for key, element := range v.Seq2() {
			if hasInvalidString(key, anyField, seen) || hasInvalidString(element, anyField, seen) {
				return true
			}
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			shown := (field.IsExported() || field.Anonymous) && field.Tag.Get("json") != "-"
			if (shown || anyField) && hasInvalidString(value, anyField, seen) {
				return true
			}
		}
	default:
	}
	return false
}

// withMethods returns v, or its address if it has one, so that the result has the methods that JSON would find. It
// returns nil for an unexported field.
func withMethods(v reflect.Value) any {
	if v.CanAddr() {
		v = v.Addr()
	}
	if !v.CanInterface() {
		return nil
	}
	return v.Interface()
}
