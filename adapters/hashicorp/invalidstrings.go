package hashicorp

import (
	"bytes"
	"encoding"
	"encoding/json"
	"reflect"
	"unicode/utf8"
)

// changesString reports whether JSON has put U+FFFD in the place of bytes that are not UTF-8. The JSON alone can't
// tell: whether that character is escaped depends on the version of Go, and all servers must give the same answer.
func changesString(response any, encoded []byte) bool {
	return hasReplacement(encoded) && hasInvalidString(reflect.ValueOf(response), false, visited{})
}

func hasReplacement(encoded []byte) bool {
	return bytes.Contains(encoded, []byte("\ufffd")) || bytes.Contains(encoded, []byte(`\ufffd`))
}

// hasInvalidString searches what JSON shows of a value. Within a value that encodes itself, that may be any field.
func hasInvalidString(v reflect.Value, anyField bool, seen visited) bool {
	if !v.IsValid() || !seen.visit(v, anyField) {
		return false
	}
	if v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
		return hasInvalidString(v.Elem(), anyField, seen)
	}
	if !anyField {
		switch own := withMethods(v).(type) { // their errors were reported for the response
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

// withMethods returns a value with the methods that JSON finds for it, or nil.
func withMethods(v reflect.Value) any {
	if v.CanAddr() {
		v = v.Addr()
	}
	if !v.CanInterface() {
		return nil
	}
	return v.Interface()
}
