package hashicorp

import (
	"bytes"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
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

// checkEncoding returns an error if JSON has made a refusal look like a success, or has changed a string.
func checkEncoding(response any, encoded []byte) error {
	if field := omittedError(reflect.ValueOf(response)); field != "" {
		return fmt.Errorf("the FSM returned an error in the field %s, which JSON omits", field)
	}
	if encodesItself(response) {
		return nil
	}
	// Marshal writes this escape for an invalid byte, and a real U+FFFD as it is.
	if bytes.Contains(bytes.ReplaceAll(encoded, []byte(`\\`), nil), []byte(`\ufffd`)) {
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

// omittedError returns the name of a field, at any depth, that holds an error and that JSON leaves out, or "". Of several
// it is the same on all servers. It follows only what JSON has encoded, which has no cycle.
func omittedError(v reflect.Value) (name string) {
	if !v.IsValid() || v.CanInterface() && (encodesItself(v.Interface()) || v.CanAddr() && encodesItself(v.Addr().Interface())) {
		return ""
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return omittedError(v.Elem())
	case reflect.Slice, reflect.Array, reflect.Map:
		if v.Type().Elem().Kind() > reflect.Complex128 { // numbers hold none, and there may be many
			for _, element := range v.Seq2() {
				name = max(name, omittedError(element))
			}
		}
	case reflect.Struct:
		for _, field := range reflect.VisibleFields(v.Type()) {
			switch value, err := v.FieldByIndexErr(field.Index); {
			case err != nil:
			case !field.IsExported() || field.Tag.Get("json") == "-":
				if holdsError(value) {
					name = max(name, field.Name)
				}
			case len(field.Index) == 1 && !field.Anonymous: // JSON may have skipped a promoted field
				name = max(name, omittedError(value))
			}
		}
	default:
	}
	return name
}

func holdsError(v reflect.Value) bool {
	if v.Kind() == reflect.Interface && !v.IsNil() {
		return v.Elem().Type().Implements(reflect.TypeFor[error]())
	}
	return v.Type().Implements(reflect.TypeFor[error]()) && !v.IsZero()
}
