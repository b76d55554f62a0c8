package typed

import "reflect"

// A copier makes a deep copy of a state, to shorten the pause for a snapshot.
//
// Each snapshot is verified by decoding its JSON and comparing the result with the state. The state must not change
// meanwhile, and the server would have to stop applying commands for all that time. Copying costs far less than
// decoding and comparing, so the server pauses only to encode and copy the state, and the copy is verified later:
//
//	server paused:     encode, copy
//	server running:                  decode the JSON, compare it with the copy, write the snapshot
//
// The copy no longer shows which parts of the original shared memory, so the copier records the original's regions for
// [comparison.checkSharing]. If a part of the state can't be copied, the whole comparison happens during the pause.
type copier struct {
	layouts layouts
	regions regions // These are the regions of the original, not of the copy.
}

// copy makes to, which must be a zero value, a deep copy of from. Both must be addressable. Package json must have
// encoded from already, which proves that it has no cycle. copy returns false if a part of from can't be copied.
func (c *copier) copy(to, from reflect.Value) bool {
	l := c.layouts.of(from.Type())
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
	case kind == reflect.Array && !l.opaque: // This comes before IsZero, which would mistake -0 for 0.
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
	if c.layouts.of(from.Type().Elem()).flat {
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

// copyMap copies a map's values deeply, but only assigns its keys, because a deep copy of a key could be a different
// key.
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
