package typed

import (
	"reflect"
	"slices"
	"sync"
	"time"
)

// fixOffsets gives the times in a decoded value a fixed offset, and reports whether it has changed any. Package json
// puts a time into the server's zone if the offset fits, so servers would disagree about daylight saving time. seen
// holds the pointers that were followed, because a type that decodes itself may have cycles.
func fixOffsets(v reflect.Value, seen map[any]bool) (changed bool) {
	switch t := v.Type(); {
	case isTime(t):
		at := (*time.Time)(v.Addr().UnsafePointer())
		_, offset := at.Zone()
		changed = at.Location() == time.Local || offset == 0 && at.Location() != time.UTC
		if changed && offset == 0 { // It is saved with a Z, and so loaded as UTC.
			*at = at.UTC()
		} else if changed {
			*at = at.In(time.FixedZone("", offset))
		}
	case t.Kind() == reflect.Struct:
		for i := range v.NumField() { //nolint:modernize // The iterator allocates, and this runs for each command.
			// A private reference is not followed, because it may lead out of the value.
			if field := v.Field(i); field.CanInterface() || field.Kind() == reflect.Struct {
				changed = fixOffsets(readable(field), seen) || changed
			}
		}
	case t.Kind() == reflect.Pointer && !v.IsNil() && !seen[v.Interface()]:
		seen[v.Interface()] = true
		return fixOffsets(v.Elem(), seen)
	case (t.Kind() == reflect.Slice || t.Kind() == reflect.Array) && t.Elem().Kind() > reflect.Complex128:
		for i := range v.Len() {
			changed = fixOffsets(v.Index(i), seen) || changed
		}
	case t.Kind() == reflect.Map:
		for key, value := range v.Seq2() {
			if copied := addressable(value); fixOffsets(copied, seen) {
				v.SetMapIndex(key, copied)
			}
		}
	}
	return changed
}

// split divides a state into its mutexes and its other parts. isPrivate says that a mutex belongs to a type with its own
// unmarshalling method.
func split(v reflect.Value) (mutexes []sync.Locker, parts []reflect.Value, isPrivate bool) {
	if t := pointedTo(v.Type()); t == reflect.TypeFor[sync.Mutex]() || t == reflect.TypeFor[sync.RWMutex]() {
		if v = reflect.Indirect(v); v.Kind() == reflect.Struct {
			mutex, _ := reflect.TypeAssert[sync.Locker](v.Addr())
			mutexes = append(mutexes, mutex)
		}
		return mutexes, nil, false
	}
	count, element := v.Len, v.Index
	if v.Kind() == reflect.Struct {
		count, element = v.NumField, v.Field
	} else if v.Kind() != reflect.Array || v.Type().Elem().Kind() != reflect.Struct {
		return nil, []reflect.Value{v}, false
	}
	for i := range count() {
		inner, rest, private := split(readable(element(i)))
		mutexes, parts, isPrivate = append(mutexes, inner...), append(parts, rest...), isPrivate || private
	}
	return mutexes, parts, isPrivate || len(mutexes) > 0 && decodesItself(v.Type())
}

// replace gives a state the contents of a snapshot's JSON, which has been decoded as loaded. It waits for the state's
// mutexes and leaves them in place, because the application may be reading the state.
func replace(state, loaded reflect.Value, body []byte) error {
	mutexes, parts, isPrivate := split(state)
	for i, mutex := range mutexes {
		if !slices.Contains(mutexes[:i], mutex) {
			mutex.Lock()
			defer mutex.Unlock()
		}
	}
	defer fixOffsets(state, map[any]bool{})
	if isPrivate { // The unmarshalling method may lock or overwrite the mutex, so it must not run again.
		_, from, _ := split(loaded)
		for i, part := range parts {
			part.Set(from[i])
		}
		return nil
	}
	// Decode again, into the state itself. If the loaded value were copied there, pointers into that value, such as
	// those in the elements of a container/list, would not point into the state.
	for _, part := range parts {
		part.SetZero()
	}
	return decodeStrictly(body, state.Addr().Interface())
}
