package hashicorp

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// encode is the default of [Config.Encode].
func encode(response any) []byte {
	switch r := response.(type) {
	case nil:
		return nil
	case []byte:
		return r
	case string:
		return []byte(r)
	case error:
		// Calling Error on a nil pointer could panic, which would stop every server.
		if v := reflect.ValueOf(r); v.Kind() == reflect.Pointer && v.IsNil() {
			return nil
		}
		return []byte(r.Error())
	}
	encoded, err := json.Marshal(response)
	if err == nil {
		err = checkEncoding(response, encoded)
	}
	if err != nil {
		return fmt.Appendf(nil, "the command was applied, but its response needs hashicorp.Config.Encode: %v", err)
	}
	return encoded
}

// checkEncoding returns an error if the JSON encoding has lost part of the response in a way that misleads the client:
// if it makes a rejected command look like a success, or has changed a string.
func checkEncoding(response any, encoded []byte) error {
	v := reflect.ValueOf(response)
	if field := (errorSearch{encoded, visited{}}).find(v, false); field != "" {
		return fmt.Errorf("the FSM returned an error in the field %s, which JSON omits", field)
	}
	if encodesItself(response) {
		return nil
	}
	v = reflect.Indirect(v)
	if v.Kind() == reflect.Struct && !v.IsZero() && !slices.ContainsFunc(reflect.VisibleFields(v.Type()), reflect.StructField.IsExported) {
		return fmt.Errorf("JSON omits all fields of %v, since none is exported", v.Type())
	}
	if changesString(response, encoded) {
		return errors.New("a string is not UTF-8, and JSON would change it")
	}
	return nil
}

func encodesItself(value any) bool {
	switch value.(type) {
	case json.Marshaler, encoding.TextMarshaler:
		return true
	}
	return false
}

// An errorSearch looks for errors in a response that are missing from the response's JSON encoding.
type errorSearch struct {
	encoded []byte
	visited
}

// visited holds the pointers, slices and maps that a search has followed. A successful encoding does not rule out
// cycles, because a promoted field that JSON skips may contain a cycle.
type visited map[reference]bool

type reference struct {
	reflect.Type
	address uintptr
	length  int
	omitted bool
}

// visit reports whether a value is reached for the first time.
func (s visited) visit(v reflect.Value, omitted bool) bool {
	r := reference{Type: v.Type(), omitted: omitted}
	switch v.Kind() {
	case reflect.Slice:
		r.address, r.length = v.Pointer(), v.Len()
	case reflect.Pointer, reflect.Map:
		r.address = v.Pointer()
	default:
		return true
	}
	seen := s[r]
	s[r] = true
	return !seen
}

// find returns the name of a field, at any depth, that holds an error which JSON omits, or "" if there is none. If
// there are several, it returns the greatest name, so that all servers agree. The argument omitted says that JSON omits
// all of v.
func (s errorSearch) find(v reflect.Value, omitted bool) (name string) {
	if !v.IsValid() || !s.visit(v, omitted) || !omitted && hasOwnEncoding(v) {
		return ""
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return s.find(v.Elem(), omitted)
	case reflect.Slice, reflect.Array, reflect.Map:
		// Numbers can't hold an error, and there may be many of them.
		if v.Type().Elem().Kind() > reflect.Complex128 {
			for _, element := range v.Seq2() {
				name = max(name, s.find(element, omitted))
			}
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			skipped := omitted || field.Tag.Get("json") == "-"
			hidden := skipped || !field.IsExported()
			switch {
			case holdsError(value) && (hidden || !field.Anonymous && !s.shows(field)):
				name = max(name, field.Name)
			case field.Anonymous:
				name = max(name, s.find(value, skipped))
			// A hidden reference is not followed, because it may lead into the FSM, whose errors are not part of the
			// response.
			case !hidden || value.Kind() == reflect.Struct:
				name = max(name, s.find(value, hidden))
			}
		}
	default:
	}
	return name
}

// shows reports whether the JSON has a value other than null under a field's name. Even an exported field can be
// missing, because JSON drops fields whose names clash.
func (s errorSearch) shows(field reflect.StructField) bool {
	name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
	key := `"` + cmp.Or(name, field.Name) + `":`
	return bytes.Count(s.encoded, []byte(key)) > bytes.Count(s.encoded, []byte(key+"null"))
}

// hasOwnEncoding reports whether a value has its own method for encoding itself. A method that is promoted from an
// embedded field, such as a time, does not count, because it omits the other fields.
func hasOwnEncoding(v reflect.Value) bool {
	if v.CanAddr() && v.Kind() != reflect.Pointer && v.Kind() != reflect.Interface {
		v = v.Addr()
	}
	if !v.CanInterface() || !encodesItself(v.Interface()) {
		return false
	}
	whole := v.Interface()
	v = reflect.Indirect(reflect.ValueOf(whole))
	if v.Kind() == reflect.Struct {
		for field, value := range v.Fields() {
			if field.Anonymous && value.CanInterface() && encodesItself(value.Interface()) {
				// The errors are ignored, because encoding the whole response has already reported them.
				all, _ := json.Marshal(whole)
				part, _ := json.Marshal(value.Interface())
				return !bytes.Equal(all, part)
			}
		}
	}
	return true
}

// holdsError reports whether a value is a non-nil error, or a slice or map of errors with a non-nil element.
func holdsError(v reflect.Value) bool {
	if (v.Kind() == reflect.Slice || v.Kind() == reflect.Map) && v.Type().Elem() == reflect.TypeFor[error]() {
		for _, element := range v.Seq2() {
			if !element.IsNil() {
				return true
			}
		}
		return false
	}
	if v.Kind() == reflect.Interface && !v.IsNil() {
		return v.Elem().Type().Implements(reflect.TypeFor[error]())
	}
	return v.Type().Implements(reflect.TypeFor[error]()) && !v.IsZero()
}
