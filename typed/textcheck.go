package typed

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

// escapes matches each escape of JSON. Its group is half a surrogate pair.
var escapes = regexp.MustCompile(`(?i)\\(?:ud[89ab]..\\ud[c-f]..|(ud[89a-f]..)|.)`)

// checkUnicode returns an error if package json would put U+FFFD in place of a part of a text.
func checkUnicode(text []byte) error {
	if !utf8.Valid(text) {
		return errors.New("it is not UTF-8")
	}
	for _, match := range escapes.FindAllSubmatch(text, -1) {
		if match[1] != nil {
			return fmt.Errorf("%s is half a surrogate pair", match[0])
		}
	}
	return nil
}

// checkText returns an error if package json, which has decoded a text as a type without an error, has dropped a part of it.
func checkText(text []byte, t reflect.Type) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return checkValue(decoder, t)
}

func checkValue(d *json.Decoder, declared reflect.Type) error {
	t := pointedTo(declared)
	if decodesItself(t) {
		return checkOwnValue(d, declared)
	}
	token, err := d.Token()
	switch kind := declared.Kind(); {
	case err != nil:
		return err
	case token == json.Delim('['):
		err = checkList(d, t)
	case token == json.Delim('{'):
		err = checkObject(d, t)
	case token == nil && kind == reflect.String, (token == nil || token == "null") && kind <= reflect.Float64: // JavaScript writes NaN so
		return fmt.Errorf("null is no %s", t)
	case t == reflect.TypeFor[quotedString]():
		return checkUnicode(fmt.Append(nil, token))
	default:
		return checkRounding(token, t)
	}
	if err == nil {
		_, err = d.Token() // the closing bracket
	}
	return err
}

// checkOwnValue skips the value of a type that decodes itself. Package json hides a null from UnmarshalText, which would
// make it the first constant of an enumeration.
func checkOwnValue(d *json.Decoder, t reflect.Type) error {
	var value json.RawMessage
	err := d.Decode(&value)
	isPlain := t.Kind() <= reflect.Float64 || t.Kind() == reflect.String
	if string(value) == "null" && isPlain && !implements[json.Unmarshaler](t) && !implements[json.Marshaler](t) {
		return fmt.Errorf("null is no %s", t)
	}
	return err
}

// checkRounding returns an error if a number has digits that a floating-point type does not keep.
func checkRounding(token json.Token, t reflect.Type) error {
	if token == nil || token == "null" || t.Kind() != reflect.Float32 && t.Kind() != reflect.Float64 {
		return nil
	}
	number := fmt.Sprint(token)                      // a string, if its field has the option string
	value, _ := strconv.ParseFloat(number, t.Bits()) // it was decoded before
	digits := significantDigits(number)
	for _, precision := range []int{-1, len(digits) - 1} { // Go writes as few digits as possible, C often 17
		if significantDigits(strconv.FormatFloat(value, 'e', precision, t.Bits())) == digits {
			return nil
		}
	}
	return fmt.Errorf("a %s would round %s: send fewer digits, or use another type", t, number)
}

func significantDigits(number string) string {
	mantissa, _, _ := strings.Cut(strings.ToLower(number), "e")
	return strings.Trim(strings.Replace(mantissa, ".", "", 1), "-0")
}

func checkList(d *json.Decoder, t reflect.Type) error {
	for count := 0; d.More(); count++ {
		if t.Kind() == reflect.Array && count == t.Len() {
			return fmt.Errorf("a list is too long for a %s", t)
		}
		if err := checkValue(d, t.Elem()); err != nil {
			return err
		}
	}
	return nil
}

func checkObject(d *json.Decoder, t reflect.Type) error {
	seen := map[any]bool{}
	for d.More() {
		token, err := d.Token()
		if err != nil {
			return err
		}
		name, _ := token.(string)
		key, of := memberOf(t, name)
		if seen[key] {
			return fmt.Errorf("%q is given twice", name)
		}
		seen[key] = true
		if err := checkValue(d, of); err != nil {
			return err
		}
	}
	return nil
}

// memberOf returns which key of a map or field of a struct a name stands for, and the type of its value. Several names
// may stand for one, as "1" and "01", or "ID" and "id".
func memberOf(t reflect.Type, name string) (key any, of reflect.Type) {
	if t.Kind() == reflect.Map {
		if t.Key() != reflect.TypeFor[string]() {
			text, _ := json.Marshal(map[string]bool{name: true}) // text can always be encoded
			one := reflect.New(reflect.MapOf(t.Key(), reflect.TypeFor[bool]()))
			if json.Unmarshal(text, one.Interface()) == nil {
				return one.Elem().MapKeys()[0].Interface(), t.Elem()
			}
		}
		return name, t.Elem()
	}
	exact, field, found := fieldOf(t, name)
	if !found {
		return name, reflect.TypeFor[json.RawMessage]()
	}
	switch inner := pointedTo(field.Type); {
	case inner.Kind() != reflect.String || !strings.Contains(field.Tag.Get("json"), ",string"),
		encodesItself(reflect.PointerTo(inner)):
		return exact, field.Type
	case field.Type == inner:
		return exact, reflect.TypeFor[quotedString]()
	}
	return exact, reflect.TypeFor[*quotedString]()
}

// A quotedString stands for a string whose field has the option string: its escapes are decoded twice.
type quotedString string
