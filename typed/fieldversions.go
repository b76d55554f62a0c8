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

// A fieldVersions finds the version that the JSON of a command needs.
//
// The state's Needs method is not enough for that. An older binary rejects a command that contains an unknown field,
// whatever the field's value. But Needs sees only the decoded command, in which a blank field (one that is null, zero
// or empty) looks the same as a missing field:
//
//	{"Op":"add"}                Needs returns 1, and version 1 applies the command.
//	{"Op":"add","Priority":0}   Needs returns 1, but version 1 rejects the command.
//
// If the second command reached the log during an upgrade, the servers would diverge. So a command needs at least the
// version of every field that its JSON names. A field's since tag gives that version. Where an application has
// forgotten the tag, each blank field is set to sample values in turn, and Needs is asked
// about the resulting commands.
//
// Removing the blank fields instead would change the command's bytes. If a client then retried the command at an older
// leader, its session would mistake the retry for a different command.
type fieldVersions struct {
	command reflect.Type
	newest  uint32
	stated  func(command []byte) uint32 // It returns what the state's Needs method says.
	known   sync.Map                    // It maps a fieldName to a version that is certain to know the field.
}

type fieldName struct {
	in   reflect.Type
	name string
}

// A namedField is a struct field that appears in the JSON of a command.
type namedField struct {
	fieldName

	object  map[string]any // It is the JSON object in the command's tree that contains the field.
	written string         // It is the field's name in that object, which may differ in case.
	field   reflect.StructField
}

// needs returns the lowest version that can apply a command and knows all the fields that the command names.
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

// versionIn returns the version that a since tag names. A malformed tag counts as the newest version, which may delay a
// command until the upgrade is finalized, but can't lose it.
func (v *fieldVersions) versionIn(tag string) uint32 {
	if since, err := strconv.ParseUint(tag, 10, 32); err == nil {
		return uint32(since)
	}
	return v.newest
}

// versionOf guesses the version that introduced a blank field. It returns the lowest version that the command needs
// when the field is set to a sample value. It stops at the first version that is at most enough, which the command
// needs anyway.
func (v *fieldVersions) versionOf(f *namedField, tree any, enough uint32) uint32 {
	blank := f.object[f.written]
	defer func() { f.object[f.written] = blank }()
	// The Go client writes a field without an omit option into every command, so an inconclusive guess for such a field
	// must not reject all commands. Its sample string is empty, because Needs may mistake any unknown word for a new
	// kind of command.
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

// ask returns the version that the state's Needs method gives for a sample command. No client has sent that command, so
// Needs may panic. The result is then higher than any version.
func (v *fieldVersions) ask(tree any) (version uint32) {
	defer func() {
		if recover() != nil {
			version = math.MaxUint32
		}
	}()
	text, _ := json.Marshal(tree) // It can't fail, because the tree consists of JSON values.
	return v.stated(text)
}

// treeOf decodes valid JSON into a tree of maps, slices and plain values.
func treeOf(text []byte) (tree any) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	_ = decoder.Decode(&tree)
	return tree
}

// eachField visits every struct field that appears, at any depth, in the tree of a value of type t.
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

// isBlank reports whether a tree decodes to a zero value, to an empty slice or map, or to a pointer to any of these.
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
	text, _ := json.Marshal(tree) // It can't fail, because the tree was decoded from JSON.
	value := reflect.New(t)
	if json.Unmarshal(text, value.Interface()) != nil { // The value is quoted, by the tag option "string".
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

// sampleDepth limits how deeply samples nest, because a type may contain itself.
const sampleDepth = 4

// samplesOf returns sample trees for a type, in each of which one part of the type is set. Strings are set to word.
// Some samples may not be valid for the type.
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
		return []any{true, "true"} // The second sample is for a field with the tag option "string".
	case word == "" && t.PkgPath() != "" && t != reflect.TypeFor[time.Duration]():
		// The type may be an enumeration in which all positive constants are new.
		return []any{1, "1", math.MaxInt8, -1}
	case word == "":
		// The field is probably old, but any one number may stand for a new kind of command.
		return []any{1, "1", math.MaxInt8}
	default:
		return []any{1, "1"}
	}
	return samples
}
