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
	switch response.(type) {
	case json.Marshaler, encoding.TextMarshaler:
		return nil
	}
	if field := omittedError(reflect.ValueOf(response)); field != "" {
		return fmt.Errorf("the FSM returned an error in the field %s, which JSON omits", field)
	}
	// Marshal writes this escape for an invalid byte, and a real U+FFFD as it is.
	if bytes.Contains(bytes.ReplaceAll(encoded, []byte(`\\`), nil), []byte(`\ufffd`)) {
		return errors.New("a string is not UTF-8, and JSON would change it")
	}
	return nil
}

// omittedError returns the name of a struct's field that holds an error and that JSON leaves out, or "".
func omittedError(response reflect.Value) string {
	if response = reflect.Indirect(response); response.Kind() != reflect.Struct {
		return ""
	}
	for _, field := range reflect.VisibleFields(response.Type()) {
		if field.IsExported() && field.Tag.Get("json") != "-" || !field.Type.Implements(reflect.TypeFor[error]()) {
			continue
		}
		if value, err := response.FieldByIndexErr(field.Index); err == nil && !value.IsZero() {
			return field.Name
		}
	}
	return ""
}
