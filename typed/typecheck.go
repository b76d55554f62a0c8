package typed

import (
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"math/big"
	"reflect"
	"slices"
	"strings"
	"time"
)

// A part is a type as it occurs within another type. Package json calls methods with a pointer receiver only on
// addressable values, and the values of a map are not addressable.
type part struct {
	reflect.Type
	addressable bool
}

// A typeCheck finds the types that can't survive a JSON round trip, so that [New] can reject them before any data is
// lost. Mistakes that depend on a value are left to [comparison]. The map holds the parts that have been visited, which
// ends the recursion for a type that contains itself.
type typeCheck map[part]bool

// mustSurviveJSON panics if JSON would not restore some part of a type.
func mustSurviveJSON(t reflect.Type) {
	if err := (typeCheck{}).check(part{t, true}, t.String()); err != nil {
		panic("typed: " + err.Error())
	}
}

// check returns an error if JSON would not restore some part of a type. The error names that part, starting from path.
func (c typeCheck) check(t part, path string) error {
	if c[t] {
		return nil
	}
	c[t] = true
	if encodesItself(reflect.PointerTo(t.Type)) {
		if !t.addressable && !encodesItself(t.Type) {
			return fmt.Errorf("%s is in a map whose values must be pointers: JSON can't call the methods of *%s otherwise", path, t.Type)
		}
		return checkOwnEncoding(t.Type, path)
	}
	switch t.Kind() {
	case reflect.Interface, reflect.Chan, reflect.Func, reflect.Complex64, reflect.Complex128, reflect.UnsafePointer:
		return fmt.Errorf("%s is of type %s, which JSON can't restore", path, t.Type)
	case reflect.Map:
		if key := reflect.Zero(t.Key()); key.Kind() != reflect.String && !key.CanInt() && !key.CanUint() && !implements[encoding.TextUnmarshaler](t.Key()) {
			return fmt.Errorf("the keys of %s are of type %s, but JSON needs strings or integers", path, t.Key())
		}
		if t.Key().Kind() == reflect.Struct {
			if err := checkOwnEncoding(t.Key(), "a key of "+path); err != nil {
				return err
			}
		}
		return c.check(part{t.Elem(), false}, path)
	case reflect.Pointer:
		if slices.Contains([]reflect.Kind{reflect.Slice, reflect.Map, reflect.Pointer}, t.Elem().Kind()) {
			return fmt.Errorf("%s is of type %s, and JSON would restore a pointer to nil as nil: put the %s into a struct", path, t.Type, t.Elem().Kind())
		}
		return c.check(part{t.Elem(), true}, path)
	case reflect.Slice, reflect.Array:
		return c.check(part{t.Elem(), t.addressable || t.Kind() != reflect.Array}, path)
	case reflect.Struct:
		return c.checkFields(t, path, map[string]string{}, nil)
	default:
		return nil
	}
}

// checkFields checks the fields of a struct. Package json puts the fields of embedded structs into the same JSON
// object, and drops fields whose names collide. To detect that, paths maps each JSON name in the object to the path of
// its field. outer lists the structs that embed t.
func (c typeCheck) checkFields(t part, path string, paths map[string]string, outer []reflect.Type) error {
	if slices.Contains(outer, t.Type) {
		return fmt.Errorf("%s embeds itself, so JSON would lose it: give that field a name", path)
	}
	for field := range t.Fields() {
		tag, here := field.Tag.Get("json"), path+"."+field.Name
		name, _, _ := strings.Cut(tag, ",")
		inner := part{field.Type, t.addressable}
		if inner.Kind() == reflect.Pointer {
			inner = part{inner.Elem(), true}
		}
		var err error
		switch key := cmp.Or(name, field.Name); {
		case tag == "-":
		case !field.IsExported() && (!field.Anonymous || field.Type.Kind() != reflect.Struct):
			err = fmt.Errorf("%s is unexported, so JSON would lose it: export it, or tag it `json:\"-\"` if it may be reset at any time", here)
		case field.Anonymous && name == "" && inner.Kind() == reflect.Struct:
			err = c.checkFields(inner, here, paths, append(outer, t.Type))
		case paths[key] != "":
			err = fmt.Errorf("%s and %s are both %q in JSON, which would lose them: rename one", paths[key], here, key)
		default:
			paths[key] = here
			err = cmp.Or(checkOmission(field.Type, tag, here), c.check(part{field.Type, t.addressable}, here))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkOmission returns an error if a field's tag makes JSON omit values other than the zero value, which would then be
// restored as the zero value.
func checkOmission(t reflect.Type, tag, path string) error {
	type zeroer interface{ IsZero() bool }
	switch {
	case strings.Contains(tag, ",omitempty") && (t.Kind() == reflect.Map || t.Kind() == reflect.Slice):
		return fmt.Errorf("%s is omitempty, so JSON would restore an empty %s as nil: use omitzero", path, t.Kind())
	case strings.Contains(tag, ",omitzero") && t != reflect.TypeFor[time.Time]() && (t.Implements(reflect.TypeFor[zeroer]()) || implements[zeroer](t)):
		return fmt.Errorf("%s is omitzero, so JSON would lose the values that %s.IsZero accepts: use a pointer that is omitempty", path, t)
	}
	return nil
}

// appliesToACopy reports whether a state's Apply method has a value receiver, so that its changes would be lost. A map
// as the receiver is fine, because a copy of a map refers to the same entries.
func appliesToACopy(t reflect.Type) bool {
	if _, has := t.MethodByName("Apply"); !has || t.Kind() == reflect.Map || t.Kind() == reflect.Pointer || t.Size() == 0 {
		return false
	}
	if t.Kind() == reflect.Struct {
		for field := range t.Fields() {
			if _, has := field.Type.MethodByName("Apply"); has && field.Anonymous {
				return appliesToACopy(field.Type)
			}
		}
	}
	return true
}

func encodesItself(t reflect.Type) bool {
	return t.Implements(reflect.TypeFor[json.Marshaler]()) || t.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}

// checkOwnEncoding checks a type that has its own marshalling method. The type must also have an unmarshalling method,
// and must not inherit an encoding that leaves out its other fields.
func checkOwnEncoding(t reflect.Type, path string, outer ...reflect.Type) error {
	if !implements[json.Unmarshaler](t) && !implements[encoding.TextUnmarshaler](t) {
		return fmt.Errorf("%s is of type %s, which has a method to encode it, and none to decode it", path, t)
	}
	// A comparison would miss this loss, because Cmp ignores the precision to which later results are rounded.
	if t == reflect.TypeFor[big.Float]() {
		return fmt.Errorf("%s is a big.Float, whose precision JSON would lose: use big.Rat or big.Int", path)
	}
	if t.Kind() != reflect.Struct {
		return nil
	}
	if t.NumField() == 1 && t.Field(0).Anonymous {
		inner := t.Field(0).Type
		if inner.Kind() == reflect.Pointer {
			inner = inner.Elem()
		}
		if encodesItself(reflect.PointerTo(inner)) && !slices.Contains(outer, inner) {
			return checkOwnEncoding(inner, path+"."+t.Field(0).Name, append(outer, t)...)
		}
		return nil
	}
	for field := range t.Fields() {
		if field.Anonymous && (encodesItself(field.Type) || encodesItself(reflect.PointerTo(field.Type))) {
			return fmt.Errorf("%s embeds %s, whose encoding would leave out the other fields: give that field a name", path, field.Type)
		}
	}
	return nil
}

func implements[Interface any](t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[Interface]())
}
