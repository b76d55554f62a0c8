package typed

import (
	"encoding/json"
	"reflect"
)

// A copier copies a state, which costs far less than to decode and compare it. That is then done with the copy, while the
// server continues.
type copier struct {
	layouts map[reflect.Type]*layout
	regions regions // of the original
}

// A layout says how the values of a type are copied.
type layout struct {
	flat   bool  // by assignment: they refer to nothing that can change
	opaque bool  // not at all: the type encodes itself, and only its author knows what its references mean
	fields []int // of a struct, without those that JSON leaves out
}

func (c *copier) layoutOf(t reflect.Type) *layout {
	if known := c.layouts[t]; known != nil {
		return known
	}
	l := new(layout)
	switch kind := t.Kind(); {
	case kind <= reflect.Complex128, kind == reflect.String, isTime(t):
		l.flat = true
	case kind == reflect.Array:
		l.flat = c.layoutOf(t.Elem()).flat
	case kind == reflect.Struct:
		l.flat = true
		for field := range t.Fields() {
			kept := field.Tag.Get("json") != "-"
			if kept {
				l.fields = append(l.fields, field.Index[0])
			}
			l.flat = l.flat && kept && c.layoutOf(field.Type).flat
		}
	}
	l.opaque = !l.flat && t != reflect.TypeFor[json.RawMessage]() && encodesItself(reflect.PointerTo(t))
	c.layouts[t] = l
	return l
}

// copy sets a zero value to a copy of one that JSON has encoded, and that therefore has no cycle. Both are addressable.
// It returns false if a part can't be copied.
func (c *copier) copy(to, from reflect.Value) bool {
	l := c.layoutOf(from.Type())
	switch kind := from.Kind(); {
	case l.flat:
		to.Set(from)
		return true
	case kind == reflect.Struct && !l.opaque:
		for _, i := range l.fields {
			if !c.copy(readable(to.Field(i)), readable(from.Field(i))) {
				return false
			}
		}
		return true
	case kind == reflect.Array && !l.opaque: // IsZero would take -0 for 0
		return c.copyElements(to, from)
	case from.IsZero():
		return true
	case l.opaque:
		return false
	case kind == reflect.Pointer:
		c.regions.add(from, from.Type().Elem().Size())
		to.Set(reflect.New(from.Type().Elem()))
		return c.copy(to.Elem(), from.Elem())
	case kind == reflect.Map:
		return c.copyMap(to, from)
	default:
		return kind == reflect.Slice && c.copyElements(to, from)
	}
}

func (c *copier) copyElements(to, from reflect.Value) bool {
	if from.Kind() == reflect.Slice {
		c.regions.add(from, uintptr(from.Cap())*from.Type().Elem().Size())
		to.Set(reflect.MakeSlice(from.Type(), from.Len(), from.Len()))
	}
	if c.layoutOf(from.Type().Elem()).flat {
		reflect.Copy(to, from)
		return true
	}
	for i := range from.Len() {
		if !c.copy(to.Index(i), from.Index(i)) {
			return false
		}
	}
	return true
}

// copyMap assigns the keys, since a map compares them as they are.
func (c *copier) copyMap(to, from reflect.Value) bool {
	t := from.Type()
	c.regions.add(from, 1)
	to.Set(reflect.MakeMapWithSize(t, from.Len()))
	key, value, copied := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem(), reflect.New(t.Elem()).Elem()
	for entries := from.MapRange(); entries.Next(); copied.SetZero() {
		key.SetIterKey(entries)
		value.SetIterValue(entries)
		if !c.copy(copied, value) {
			return false
		}
		to.SetMapIndex(key, copied)
	}
	return true
}
