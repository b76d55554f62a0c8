package typed

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"time"
	"unicode/utf8"
)

// encode returns the JSON of the value that pointer points to. It returns an error if that JSON would be decoded as a
// different value.
func encode(pointer any) ([]byte, error) {
	encoded, err := marshal(pointer)
	if err != nil || pointer == nil {
		return encoded, err
	}
	_, err = new(comparison).roundTrip(reflect.ValueOf(pointer).Elem(), encoded)
	return encoded, err
}

// marshal is like [json.Marshal], but returns an error if a marshalling method panics.
func marshal(pointer any) (_ []byte, err error) {
	defer recoverAs(&err)
	return json.Marshal(pointer)
}

// recoverAs, when deferred, turns a panic into an error. The checks call a type's methods with values that the
// application itself may never use, such as the zero value of a field that a command omits. A panic would crash every
// server, and do so again at every restart.
func recoverAs(err *error) {
	if cause := recover(); cause != nil {
		*err = fmt.Errorf("a method that encodes, decodes or compares a value has panicked: %v", cause)
	}
}

// A comparison checks that a value survives a JSON round trip.
//
// A server that loads a snapshot must get exactly the state of the server that saved it, or the two diverge. JSON loses
// information in many ways, and a list of those ways would never be complete. So a comparison does not predict what
// JSON does. It decodes the JSON again, and compares the result with the original, part by part:
//
//	original --encode--> JSON --decode--> decoded
//	    |                                    |
//	    +--------------- compare ------------+
//
// Equal values are not enough for a state. Two pointers to one value are decoded as two separate values, and a later
// command would then change only one of them. So the comparison also collects the regions of memory that the state
// refers to, and checks that they don't overlap.
//
// A type "encodes itself" if it has a MarshalJSON or MarshalText method. Its inside is "private": only its author knows
// what matters there, so the comparison uses the type's Equal or Cmp method if there is one, and is otherwise more
// lenient.
type comparison struct {
	private bool               // The comparison is inside a type that encodes itself.
	entered map[reference]bool // It has the private pointers and maps that were visited, which may form cycles.
	isState bool               // The value is a state, so the comparison collects its regions.
	regions regions            // It is empty unless the value is a state.
}

// A reference pairs a pointer or map in the original with its counterpart in the decoded value.
type reference struct {
	original, decoded uintptr
	of                reflect.Type
}

// A region is the memory that a pointer, map or slice refers to. A slice's region includes its spare capacity, because
// append writes there.
type region struct {
	start, bytes uintptr
	of           reflect.Type
}

type regions []region

func (r *regions) add(v reflect.Value, bytes uintptr) {
	if bytes > 0 {
		*r = append(*r, region{v.Pointer(), bytes, v.Type()})
	}
}

// A changeError says which part of a value JSON would change.
type changeError struct{ path, why string }

// Error implements error.
func (e *changeError) Error() string { return e.path + " " + e.why }

// within prepends a step, such as a field name, to the error's path. It accepts a nil error. Paths are built only after
// a failure, because a state has many parts.
func (e *changeError) within(step string) *changeError {
	if e != nil {
		e.path = step + e.path
	}
	return e
}

// changedIf returns an error if differs is true. The error does not show the values, because they may be secret and the
// error is logged.
func changedIf(differs bool) *changeError {
	if differs {
		return &changeError{why: "would be decoded as another value: check its tag, and its methods for JSON"}
	}
	return nil
}

// roundTrip decodes the JSON of an addressable value. It returns a pointer to the decoded value if that equals the
// original, and otherwise an error.
func (c *comparison) roundTrip(original reflect.Value, encoded []byte) (_ any, err error) {
	defer recoverAs(&err)
	decoded := reflect.New(original.Type())
	if err := decodeStrictly(encoded, decoded.Interface()); err != nil {
		return nil, fmt.Errorf("the JSON of a %s can't be decoded again: %w", original.Type(), err)
	}
	c.note(original.Addr(), original.Type().Size())
	if change := c.compare(original, decoded.Elem()); change != nil {
		return nil, change.within(original.Type().String())
	}
	return decoded.Interface(), c.checkSharing()
}

// compare returns the first difference between the original a and the decoded b, or nil. Both values must be
// addressable and have the same type.
func (c *comparison) compare(a, b reflect.Value) *changeError {
	t := a.Type()
	switch {
	case t == reflect.TypeFor[json.RawMessage]():
		return nil // JSON changes only the spelling of a raw message, not its meaning.
	case isTime(t):
		return compareTimes(a, b)
	case t.PkgPath() == "" || !encodesItself(reflect.PointerTo(t)):
		return c.compareParts(a, b)
	}
	if equal, tells := askIfEqual(a, b); tells {
		if !equal && fixOffsets(b, map[any]bool{}) { // The method may tell a fixed offset from the local zone.
			equal, _ = askIfEqual(a, b)
		}
		return changedIf(!equal)
	}
	outer := c.private
	c.private = true
	change := c.compareParts(a, b)
	c.private = outer
	if change != nil && !outer {
		change.why += fmt.Sprintf("; if that is no loss, give %s a method Equal", t)
	}
	return change
}

func (c *comparison) compareParts(a, b reflect.Value) *changeError {
	switch a.Kind() {
	case reflect.Struct:
		return c.compareFields(a, b)
	case reflect.Slice, reflect.Array:
		return c.compareElements(a, b)
	case reflect.Map:
		return c.compareMaps(a, b)
	case reflect.Interface:
		return c.compareInterfaces(a, b)
	case reflect.Pointer:
		if a.IsNil() || b.IsNil() || c.wasEntered(a, b) {
			return changedIf(a.IsNil() != b.IsNil())
		}
		c.note(a, a.Type().Elem().Size())
		return c.compare(a.Elem(), b.Elem())
	case reflect.Func, reflect.Chan, reflect.UnsafePointer:
		return changedIf(a.IsNil() != b.IsNil())
	case reflect.String:
		if a.String() != b.String() && !utf8.ValidString(a.String()) {
			return &changeError{why: "is not UTF-8, and JSON would change it: use []byte"}
		}
		return changedIf(a.String() != b.String())
	case reflect.Float32, reflect.Float64:
		return changedIf(cmp.Compare(a.Float(), b.Float()) != 0) // A type's own encoding may preserve NaN.
	default:
		return changedIf(!a.Equal(b))
	}
}

func (c *comparison) compareFields(a, b reflect.Value) *changeError {
	for i := range a.NumField() {
		if field := a.Type().Field(i); field.Tag.Get("json") != "-" {
			if change := c.compare(readable(a.Field(i)), readable(b.Field(i))); change != nil {
				return change.within("." + field.Name)
			}
		}
	}
	return nil
}

func (c *comparison) compareElements(a, b reflect.Value) *changeError {
	if a.Len() != b.Len() || a.Kind() == reflect.Slice && !c.private && a.IsNil() != b.IsNil() {
		return changedIf(true)
	}
	if a.Kind() == reflect.Slice {
		c.note(a, uintptr(a.Cap())*a.Type().Elem().Size())
	}
	if a.Type().Elem() == reflect.TypeFor[byte]() {
		return changedIf(!slices.Equal(a.Bytes(), b.Bytes()))
	}
	for i := range a.Len() {
		if change := c.compare(a.Index(i), b.Index(i)); change != nil {
			return change.within(fmt.Sprintf("[%d]", i))
		}
	}
	return nil
}

// compareMaps reports the same difference whatever the map's iteration order, because the error may become a response,
// and all servers must give the same response.
func (c *comparison) compareMaps(a, b reflect.Value) (first *changeError) {
	if !c.private && a.IsNil() != b.IsNil() || a.Len() < b.Len() {
		return changedIf(true)
	}
	if a.IsNil() || c.wasEntered(a, b) {
		return nil
	}
	c.note(a, 1)
	for key, value := range a.Seq2() {
		var change *changeError
		if other := b.MapIndex(key); other.IsValid() && !hasTimeOutsideUTC(key) {
			change = c.compare(addressable(value), addressable(other)).within("[…]")
		} else {
			change = &changeError{why: "has a key that would be decoded as another one: strings must be UTF-8, and times in UTC"}
		}
		if change != nil && (first == nil || change.Error() < first.Error()) {
			first = change
		}
	}
	return first
}

// hasTimeOutsideUTC reports whether a map key is or contains a time that is not in UTC. Whether such a key is decoded
// as the same key depends on the server's time zone, so one server would apply a command that another server rejects.
func hasTimeOutsideUTC(key reflect.Value) bool {
	if key.Kind() != reflect.Struct {
		return false
	}
	if isTime(key.Type()) {
		t, _ := reflect.TypeAssert[time.Time](key.Convert(reflect.TypeFor[time.Time]()))
		return t.Location() != time.UTC
	}
	for _, field := range addressable(key).Fields() {
		if hasTimeOutsideUTC(readable(field)) {
			return true
		}
	}
	return false
}

func (c *comparison) compareInterfaces(a, b reflect.Value) *changeError {
	switch {
	case a.IsNil():
		return changedIf(!b.IsNil())
	case !c.private:
		// Only a client encodes an interface, as in a map[string]any, and the server decodes it into a concrete type.
		// So the value inside is checked as its own type.
		encoded, err := json.Marshal(a.Interface())
		if err == nil {
			_, err = c.roundTrip(addressable(a.Elem()), encoded)
		}
		if err != nil {
			return &changeError{why: "holds a value that JSON would change: " + err.Error()}
		}
		return nil
	case b.IsNil() || a.Elem().Type() != b.Elem().Type():
		return changedIf(true)
	default:
		return c.compare(addressable(a.Elem()), addressable(b.Elem()))
	}
}

func isTime(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && t.ConvertibleTo(reflect.TypeFor[time.Time]())
}

// compareTimes rejects a time in a named zone, because JSON keeps only the offset. It accepts the local zone, which
// [time.Now] returns, so that a client can send its time.
func compareTimes(a, b reflect.Value) *changeError {
	original, _ := reflect.TypeAssert[time.Time](a.Convert(reflect.TypeFor[time.Time]()))
	decoded, _ := reflect.TypeAssert[time.Time](b.Convert(reflect.TypeFor[time.Time]()))
	name, _ := original.Zone()
	start, end := original.ZoneBounds()
	if original.Location() != time.Local && (name != "" && name != "UTC" || !start.IsZero() || !end.IsZero()) {
		return &changeError{why: fmt.Sprintf("is in the zone %s, of which JSON keeps one offset only: use UTC", original.Location())}
	}
	return changedIf(!original.Equal(decoded))
}

// askIfEqual compares two values with their type's Equal or Cmp method, and tells is false if there is no such method.
// A type with such a method, like big.Int, may have several representations of the same value.
func askIfEqual(a, b reflect.Value) (equal, tells bool) {
	for _, method := range []reflect.Value{a.Addr().MethodByName("Equal"), a.Addr().MethodByName("Cmp")} {
		if !method.IsValid() || method.Type().NumIn() != 1 || method.Type().NumOut() != 1 {
			continue
		}
		for _, argument := range []reflect.Value{b, b.Addr()} {
			if method.Type().In(0) == argument.Type() {
				result := method.Call([]reflect.Value{argument})[0]
				return result.Kind() == reflect.Bool && result.Bool() || result.CanInt() && result.Int() == 0, true
			}
		}
	}
	return false, false
}

// wasEntered reports whether the comparison has visited this pair of pointers or maps before, and records the visit.
func (c *comparison) wasEntered(a, b reflect.Value) bool {
	if !c.private {
		return false // Package json has already rejected any cycle.
	}
	if c.entered == nil {
		c.entered = map[reference]bool{}
	}
	r := reference{a.Pointer(), b.Pointer(), a.Type()}
	was := c.entered[r]
	c.entered[r] = true
	return was
}

// note records the memory that a pointer, map or slice of a state refers to.
func (c *comparison) note(v reflect.Value, bytes uintptr) {
	if c.isState && !c.private {
		c.regions.add(v, bytes)
	}
}

// checkSharing returns an error if a pointer or map refers to memory that the state also reaches in another way. Slices
// may overlap each other, because every copy of a struct shares its slices, and that is usually harmless.
func (c *comparison) checkSharing() error {
	slices.SortFunc(c.regions, func(a, b region) int { return cmp.Compare(a.start, b.start) })
	var last region // Of the regions so far, this one ends last.
	for _, r := range c.regions {
		if r.start < last.start+last.bytes && (r.of.Kind() != reflect.Slice || last.of.Kind() != reflect.Slice) {
			return fmt.Errorf("a %s and a %s refer to one value, which would be loaded as two: store an ID or a copy", last.of, r.of)
		}
		if r.start+r.bytes > last.start+last.bytes {
			last = r
		}
	}
	return nil
}

// readable returns an addressable struct field in a form that can be read and set even if the field is unexported.
func readable(field reflect.Value) reflect.Value {
	if field.CanInterface() {
		return field
	}
	return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem()
}

// addressable returns an addressable copy of a value.
func addressable(v reflect.Value) reflect.Value {
	copied := reflect.New(v.Type()).Elem()
	copied.Set(v)
	return copied
}
