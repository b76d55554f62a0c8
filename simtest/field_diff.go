package simtest

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// DifferingFields compares two state machines by reflection, and describes each field in which got differs from want,
// such as `Bank.balances["bob"] is 0 instead of 30`. It includes unexported fields, and names only one differing
// element of a map or slice. The descriptions are meant for people, and their wording may change.
//
// The optional twins are further state machines that should be in the same state as want. A field in which a twin
// differs from want, such as a start time, is left out of the result.
//
// DifferingFields looks through the adapters of this module, such as [statemachine.Adapt] and package typed. It does not
// look inside the structs of other projects, because those may have goroutines of their own. It also ignores
// functions and channels, and treats nil and empty containers as equal. No other goroutine may use the state machines
// during the call.
func DifferingFields(got, want any, twins ...any) []string {
	have := leavesOf(got)
	wanted := leavesOf(want)
	skipped := map[string]bool{}
	for _, twin := range twins {
		for _, path := range differingPaths(leavesOf(twin), wanted) {
			skipped[fieldOf(path)] = true
		}
	}
	var texts []string
	for _, path := range differingPaths(have, wanted) {
		if !skipped[fieldOf(path)] {
			skipped[fieldOf(path)] = true
			texts = append(texts, fmt.Sprintf("%s is %s instead of %s", path, leafText(have[path]), leafText(wanted[path])))
		}
	}
	return texts
}

// fieldOf returns the part of a path before its first map key or index.
func fieldOf(path string) string {
	field, _, _ := strings.Cut(path, "[")
	return field
}

func leafText(value string) string {
	if len(value) > 2*shownMax {
		return strings.ToValidUTF8(value[:2*shownMax], "") + "…"
	}
	return cmp.Or(value, "missing")
}

func differingPaths(a, b map[string]string) []string {
	both := maps.Clone(a)
	maps.Copy(both, b)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(both)), func(path string) bool { return a[path] == b[path] })
}

// A fieldCollector collects the leaves of a state machine, which are its plain values, by their paths. Nil and empty
// containers have no leaves, and therefore compare as equal.
type fieldCollector struct {
	project string
	leaves  map[string]string
	entered map[reference]bool
}

// A reference identifies a pointer, map or slice.
type reference struct {
	address uintptr
	of      reflect.Type
}

func leavesOf(machine any) map[string]string {
	machine = usersValue(machine)
	c := fieldCollector{leaves: map[string]string{}, entered: map[reference]bool{}}
	if v := reflect.Indirect(reflect.ValueOf(machine)); v.IsValid() {
		c.project = projectOf(v.Type())
		name, _, _ := strings.Cut(v.Type().Name(), "[")
		c.walk(cmp.Or(name, "machine"), reflect.ValueOf(machine))
	}
	return c.leaves
}

// projectOf returns the project that a type belongs to, which is the start of its import path: the host and the owner,
// or the first element if the path has no host.
func projectOf(t reflect.Type) string {
	parts := strings.Split(strings.TrimSuffix(t.PkgPath(), "_test"), "/")
	if len(parts) > 1 && strings.Contains(parts[0], ".") {
		return parts[0] + "/" + parts[1]
	}
	return parts[0]
}

func (c *fieldCollector) walk(path string, v reflect.Value) {
	if kind := v.Kind(); kind == reflect.Pointer || kind == reflect.Map || kind == reflect.Slice {
		r := reference{v.Pointer(), v.Type()}
		if c.entered[r] {
			// This is a cycle, or a second path to the same value.
			return
		}
		c.entered[r] = true
		if kind != reflect.Pointer {
			// Another slice of the same array may have a different length, and must be walked too.
			defer delete(c.entered, r)
		}
	}
	switch v.Kind() {
	case reflect.Invalid, reflect.Func, reflect.Chan, reflect.UnsafePointer, reflect.Uintptr:
	case reflect.Pointer, reflect.Interface:
		c.walk(path, v.Elem())
	case reflect.Struct:
		c.walkStruct(path, v)
	case reflect.Map:
		keys := map[string]reflect.Value{}
		for key, value := range v.Seq2() {
			keys[keyText(key)] = value
		}
		for _, key := range slices.Sorted(maps.Keys(keys)) {
			c.walk(path+"["+key+"]", keys[key])
		}
	case reflect.Slice, reflect.Array:
		c.walkList(path, v)
	default:
		c.leaves[path] = keyText(v)
	}
}

func keyText(v reflect.Value) string {
	if v.Kind() == reflect.String {
		return strconv.Quote(v.String())
	}
	return fmt.Sprint(v)
}

func (c *fieldCollector) walkList(path string, v reflect.Value) {
	if v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8 && v.Len() > 0 {
		c.leaves[path] = strconv.Quote(string(v.Bytes()))
		return
	}
	for i := range v.Len() {
		c.walk(fmt.Sprintf("%s[%d]", path, i), v.Index(i))
	}
}

func (c *fieldCollector) walkStruct(path string, v reflect.Value) {
	t := v.Type()
	switch {
	case t == reflect.TypeFor[time.Time]():
		at, _ := reflect.TypeAssert[time.Time](v)
		c.leaves[path] = at.UTC().Format(time.RFC3339Nano)
	case t.NumField() == 0:
		// An empty struct marks a member of a set.
		c.leaves[path] = "present"
	case t.PkgPath() == "sync/atomic":
		c.walk(path, readable(v, t.NumField()-1))
	case t.PkgPath() == "" || projectOf(t) == c.project:
		for i := range t.NumField() {
			c.walk(path+"."+t.Field(i).Name, readable(v, i))
		}
	}
}

// readable returns a field of a struct as if it were exported.
func readable(v reflect.Value, i int) reflect.Value {
	if !v.CanAddr() {
		addressable := reflect.New(v.Type()).Elem()
		addressable.Set(v)
		v = addressable
	}
	return reflect.NewAt(v.Field(i).Type(), v.Field(i).Addr().UnsafePointer()).Elem()
}
