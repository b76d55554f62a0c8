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

// DifferingFields describes the fields in which the machine got differs from want, one text a
// field, such as `Bank.balances["bob"] is 0 instead of 30`. The texts are for people, and may change.
//
// Twins are further machines in the state of want. A field in which a twin differs from want, such
// as a start time, is left out. So are the insides of other projects' types, which may have
// goroutines of their own. No machine may be in use meanwhile.
func DifferingFields(got, want any, twins ...any) []string {
	have, wanted := leavesOf(got), leavesOf(want)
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

// fieldOf cuts keys and indexes off a path.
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

// A fieldCollector collects the plain values in a machine by their paths. Nil and empty containers
// have none, and so are equal.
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
	w := fieldCollector{leaves: map[string]string{}, entered: map[reference]bool{}}
	if v := reflect.Indirect(reflect.ValueOf(machine)); v.IsValid() {
		w.project = projectOf(v.Type())
		name, _, _ := strings.Cut(v.Type().Name(), "[")
		w.walk(cmp.Or(name, "machine"), reflect.ValueOf(machine))
	}
	return w.leaves
}

// projectOf is the start of a type's import path: the host and the owner, or the first element
// if there is no host.
func projectOf(t reflect.Type) string {
	parts := strings.Split(strings.TrimSuffix(t.PkgPath(), "_test"), "/")
	if len(parts) > 1 && strings.Contains(parts[0], ".") {
		return parts[0] + "/" + parts[1]
	}
	return parts[0]
}

func (w *fieldCollector) walk(path string, v reflect.Value) {
	if kind := v.Kind(); kind == reflect.Pointer || kind == reflect.Map || kind == reflect.Slice {
		r := reference{v.Pointer(), v.Type()}
		if w.entered[r] {
			return // a cycle, or a second path to the same value
		}
		w.entered[r] = true
		if kind != reflect.Pointer {
			defer delete(w.entered, r) // slices of one array may have other lengths
		}
	}
	switch v.Kind() {
	case reflect.Invalid, reflect.Func, reflect.Chan, reflect.UnsafePointer, reflect.Uintptr:
	case reflect.Pointer, reflect.Interface:
		w.walk(path, v.Elem())
	case reflect.Struct:
		w.walkStruct(path, v)
	case reflect.Map:
		keys := map[string]reflect.Value{}
		for key, value := range v.Seq2() {
			keys[keyText(key)] = value
		}
		for _, key := range slices.Sorted(maps.Keys(keys)) {
			w.walk(path+"["+key+"]", keys[key])
		}
	case reflect.Slice, reflect.Array:
		w.walkList(path, v)
	default:
		w.leaves[path] = keyText(v)
	}
}

func keyText(v reflect.Value) string {
	if v.Kind() == reflect.String {
		return strconv.Quote(v.String())
	}
	return fmt.Sprint(v)
}

func (w *fieldCollector) walkList(path string, v reflect.Value) {
	if v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8 && v.Len() > 0 {
		w.leaves[path] = strconv.Quote(string(v.Bytes()))
		return
	}
	for i := range v.Len() {
		w.walk(fmt.Sprintf("%s[%d]", path, i), v.Index(i))
	}
}

func (w *fieldCollector) walkStruct(path string, v reflect.Value) {
	t := v.Type()
	switch {
	case t == reflect.TypeFor[time.Time]():
		at, _ := reflect.TypeAssert[time.Time](v)
		w.leaves[path] = at.UTC().Format(time.RFC3339Nano)
	case t.NumField() == 0:
		w.leaves[path] = "present" // in a set
	case t.PkgPath() == "sync/atomic":
		w.walk(path, readable(v, t.NumField()-1))
	case t.PkgPath() == "" || projectOf(t) == w.project:
		for i := range t.NumField() {
			w.walk(path+"."+t.Field(i).Name, readable(v, i))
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
