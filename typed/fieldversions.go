package typed

import (
	"bytes"
	"encoding/json"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// fieldVersions finds the version that the text of a command needs. An older program refuses a field that it does not
// know, whatever its value. The tag since names a field's version. Programs for 0.8.0 lack it, and their Needs can't
// tell a blank field from a missing one. So that is asked about the command with each blank field set in turn.
//
// To leave such fields out would change the command, and sessions would take its repetition at an older leader for
// another one.
type fieldVersions struct {
	command reflect.Type
	newest  uint32
	stated  func(command []byte) uint32 // by the state's Needs
	known   sync.Map                    // has, by fieldName, a version that surely knows the field
}

type fieldName struct {
	in   reflect.Type
	name string
}

// A namedField is one that a command names.
type namedField struct {
	fieldName

	object  map[string]any // within the command's tree
	written string         // its name there, which may differ in case
	field   reflect.StructField
}

func (v *fieldVersions) needs(command []byte) uint32 {
	needed := max(1, v.stated(command))
	if needed >= v.newest {
		return needed
	}
	tree, seen := treeOf(command), map[fieldName]bool{}
	eachField(tree, v.command, func(f *namedField) {
		if tag, has := f.field.Tag.Lookup("since"); has {
			needed = max(needed, v.versionIn(tag))
			return
		}
		known, _ := v.known.Load(f.fieldName)
		if since, is := known.(uint32); is && since <= needed || seen[f.fieldName] || needed >= v.newest {
			return
		}
		if isBlank(f.object[f.written], f.field.Type) {
			seen[f.fieldName], needed = true, max(needed, v.versionOf(f, tree, needed))
		}
	})
	return needed
}

// versionIn returns that of a tag. A mistyped one counts as the newest, which loses nothing.
func (v *fieldVersions) versionIn(tag string) uint32 {
	if since, err := strconv.ParseUint(tag, 10, 32); err == nil {
		return uint32(since)
	}
	return v.newest
}

// versionOf returns the lowest version that a command needs with a field set, or any that suffices for it anyway.
func (v *fieldVersions) versionOf(f *namedField, tree any, enough uint32) uint32 {
	blank := f.object[f.written]
	defer func() { f.object[f.written] = blank }()
	// The Go client writes a field without such a tag in every command, so there a doubt must not refuse them all. And
	// Needs may take any word that it does not know for a new one.
	lowest, word, inDoubt := v.newest+1, "", enough
	if strings.Contains(f.field.Tag.Get("json"), ",omit") {
		word, inDoubt = "1", v.newest
	}
	for _, sample := range samplesOf(f.field.Type, word, sampleDepth) {
		f.object[f.written] = sample
		lowest = min(lowest, v.ask(tree))
		if lowest <= enough {
			break
		}
	}
	if lowest > v.newest {
		return inDoubt
	}
	v.known.Store(f.fieldName, lowest)
	return lowest
}

// ask returns what the state says about a command that no client has sent, and that it may panic at.
func (v *fieldVersions) ask(tree any) (version uint32) {
	defer func() {
		if recover() != nil {
			version = math.MaxUint32
		}
	}()
	text, _ := json.Marshal(tree) // It was decoded from JSON.
	return v.stated(text)
}

// treeOf returns the maps, slices and plain values of a valid text.
func treeOf(text []byte) (tree any) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	_ = decoder.Decode(&tree)
	return tree
}

// eachField visits those in the tree of a value.
func eachField(tree any, t reflect.Type, visit func(*namedField)) {
	t = pointedTo(t)
	if decodesItself(t) {
		return
	}
	elements, _ := tree.([]any)
	for _, element := range elements {
		eachField(element, t.Elem(), visit)
	}
	object, _ := tree.(map[string]any)
	for _, written := range slices.Sorted(maps.Keys(object)) {
		if t.Kind() == reflect.Map {
			eachField(object[written], t.Elem(), visit)
		} else if name, field, found := fieldOf(t, written); found {
			visit(&namedField{fieldName{t, name}, object, written, field})
			eachField(object[written], field.Type, visit)
		}
	}
}

// isBlank reports whether a tree stands for a zero value, an empty list or map, or a pointer to one of those.
func isBlank(tree any, t reflect.Type) bool {
	t = pointedTo(t)
	if !decodesItself(t) {
		switch parts := tree.(type) {
		case []any:
			return !slices.ContainsFunc(parts, func(part any) bool { return t.Kind() == reflect.Slice || !isBlank(part, t.Elem()) })
		case map[string]any:
			return len(parts) == 0 || t.Kind() == reflect.Struct && areBlank(parts, t)
		}
	}
	if tree == nil || tree == "" {
		return true
	}
	text, _ := json.Marshal(tree) // It was decoded from JSON.
	value := reflect.New(t)
	if json.Unmarshal(text, value.Interface()) != nil { // Its field has the option string.
		return tree == "0" || tree == "false" || tree == `""` || tree == "null"
	}
	own, tells := reflect.TypeAssert[interface{ IsZero() bool }](value)
	return value.Elem().IsZero() || tells && own.IsZero()
}

func areBlank(fields map[string]any, t reflect.Type) bool {
	for written, tree := range fields {
		if _, field, found := fieldOf(t, written); found && !isBlank(tree, field.Type) {
			return false
		}
	}
	return true
}

// sampleDepth ends the samples of a type that contains itself.
const sampleDepth = 4

// samplesOf returns trees in which one part of a type is set. Some may not fit the type.
func samplesOf(t reflect.Type, word string, depth int) (samples []any) {
	t = pointedTo(t)
	switch {
	case depth == 0:
	case decodesItself(t):
		return []any{1, "1", "1s", "2001-02-03T04:05:06Z", true}
	case t.Kind() == reflect.String:
		return []any{word}
	case t.Kind() == reflect.Struct:
		for name, field := range fieldsOf(t) {
			for _, sample := range samplesOf(field.Type, word, depth-1) {
				samples = append(samples, map[string]any{name: sample})
			}
		}
		if t.NumField() == 0 {
			return []any{struct{}{}}
		}
	case t.Kind() == reflect.Slice || t.Kind() == reflect.Array:
		for _, sample := range samplesOf(t.Elem(), word, depth-1) {
			samples = append(samples, []any{sample})
		}
	case t.Kind() == reflect.Map:
		for _, sample := range samplesOf(t.Elem(), word, depth-1) {
			samples = append(samples, map[string]any{"1": sample})
		}
	case t.Kind() == reflect.Bool:
		return []any{true, "true"} // The second is for a field with the option string.
	case word == "" && t.PkgPath() != "" && t != reflect.TypeFor[time.Duration](): // All its later constants may be new.
		return []any{1, "1", math.MaxInt8, -1}
	case word == "": // The field is probably old, and a number may stand for a kind of command that is new.
		return []any{1, "1", math.MaxInt8}
	default:
		return []any{1, "1"}
	}
	return samples
}
