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

// escapes matches each escape sequence in JSON. Its group matches only half a surrogate pair that lacks its other half.
var escapes = regexp.MustCompile(`(?i)\\(?:ud[89ab]..\\ud[c-f]..|(ud[89a-f]..)|.)`)

// checkUnicode returns an error if package json would silently replace a part of a text with U+FFFD.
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

// checkText returns an error if package json has silently changed or dropped a part of a text while decoding it as type
// t. The text must have been decoded without an error.
//
// Commands may come from clients in any language, and snapshots from other versions of the application. Package json is
// lenient with such texts: it keeps only the last of two duplicate names, drops the elements that don't fit into an
// array, ignores a null for a number or string, and rounds floating-point numbers. The state would then get a value
// that the sender never meant. So checkText walks through the text's tokens alongside the type, and looks for these
// cases.
func checkText(text []byte, t reflect.Type) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return checkValue(decoder, t)
}

// checkValue consumes the decoder's next value, and checks it against the type that it was decoded as.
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
	case token == nil && kind == reflect.String, (token == nil || token == "null") && kind <= reflect.Float64:
		// JavaScript encodes NaN as null, which must not silently become 0.
		return fmt.Errorf("null is no %s", t)
	case t == reflect.TypeFor[quotedString]():
		return checkUnicode(fmt.Append(nil, token))
	default:
		return checkRounding(token, t)
	}
	if err == nil {
		_, err = d.Token() // This consumes the closing bracket.
	}
	return err
}

// checkOwnValue skips the value of a type that decodes itself. It rejects only a null for a number, boolean or string
// type that relies on UnmarshalText. Package json does not pass a null to that method, so an enumeration would silently
// get its first constant.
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
	number := fmt.Sprint(token)                      // With the tag option "string", the token is a string.
	value, _ := strconv.ParseFloat(number, t.Bits()) // It can't fail, because the number was decoded before.
	digits := significantDigits(number)
	// Both spellings are exact: Go writes as few digits as possible, whereas C often writes 17.
	for _, precision := range []int{-1, len(digits) - 1} {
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

// memberOf returns the map key or struct field that a name in a JSON object stands for, and the type of its value.
// Different names may stand for the same key or field, as "1" and "01" or "ID" and "id" do.
func memberOf(t reflect.Type, name string) (key any, of reflect.Type) {
	if t.Kind() == reflect.Map {
		if t.Key() != reflect.TypeFor[string]() {
			text, _ := json.Marshal(map[string]bool{name: true}) // A string can always be encoded.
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

// A quotedString stands for a string field with the tag option "string". The escapes in such a field are decoded twice,
// so they are checked a second time.
type quotedString string
