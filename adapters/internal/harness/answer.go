package harness

import (
	"fmt"
	"reflect"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// An answer is a response or a result of Read, converted to text for comparison. Values that a client could not tell
// apart have the same text. The text therefore omits addresses, the order of a map, the difference between nil and
// empty, a time's zone and an error's stack trace.
type answer struct {
	text string
	// nested is true if package fmt would print something else than text, such as the addresses of inner pointers or
	// the result of a String method. The generated test then can't compare the values with fmt.
	nested bool
}

func answerOf(value any) answer {
	w := answerFormatter{entered: map[uintptr]bool{}}
	text := w.text(reflect.ValueOf(value), 0)
	return answer{text, w.nested}
}

type answerFormatter struct {
	// entered holds the pointers on the path to the current value, to detect cycles.
	entered map[uintptr]bool
	nested  bool
}

// depthMax ends cycles that contain no pointer, such as a map that contains itself.
const depthMax = 1000

func (w *answerFormatter) text(v reflect.Value, depth int) string {
	if v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	if !v.IsValid() || v.Kind() == reflect.Pointer && v.IsNil() {
		return "nil"
	}
	if text, has := ownText(v.Interface()); has {
		return text
	}
	w.nested = w.nested || v.Type().Implements(reflect.TypeFor[fmt.Stringer]())
	if depth > depthMax {
		return "…"
	}
	switch v.Kind() {
	case reflect.Pointer:
		if w.entered[v.Pointer()] {
			return "…"
		}
		w.entered[v.Pointer()], w.nested = true, w.nested || depth > 0
		defer delete(w.entered, v.Pointer())
		return w.text(v.Elem(), depth+1)
	case reflect.Struct:
		return "{" + strings.Join(w.fields(v, depth+1), ", ") + "}"
	case reflect.Map:
		var items []string
		for key, value := range v.Seq2() {
			items = append(items, w.text(key, depth+1)+": "+w.text(value, depth+1))
		}
		slices.Sort(items)
		return "{" + strings.Join(items, ", ") + "}"
	case reflect.Slice, reflect.Array:
		items := make([]string, v.Len())
		for i := range items {
			items[i] = w.text(v.Index(i), depth+1)
		}
		return "[" + strings.Join(items, ", ") + "]"
	case reflect.Func, reflect.Chan, reflect.UnsafePointer:
		return v.Kind().String()
	case reflect.String:
		return literal(v.String())
	default:
		return fmt.Sprint(v)
	}
}

// ownText returns the text of a value that is compared as a whole rather than by its parts, and reports whether value
// is of such a type.
func ownText(value any) (text string, has bool) {
	switch value := value.(type) {
	case []byte:
		return literal(string(value)), true
	case time.Time:
		return value.UTC().Format(time.RFC3339Nano), true
	case *time.Time:
		return ownText(*value)
	case error:
		return "error " + literal(value.Error()), true
	case fmt.Stringer:
		if isOpaque(reflect.TypeOf(value)) {
			return value.String(), true
		}
	}
	return "", false
}

// isOpaque reports whether a type should be compared by its String method, because it may contain caches. That applies
// to the types of other modules, to times and to protocol buffers. It does not apply to the user's own types, whose
// String method often shows only a name, and would hide a lost field.
func isOpaque(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Kind() == reflect.Struct {
		for field := range t.Fields() {
			if field.Name == "sizeCache" || field.Name == "XXX_sizecache" {
				return true
			}
		}
	}
	from := strings.TrimSuffix(t.PkgPath(), "_test")
	return t.ConvertibleTo(reflect.TypeFor[time.Time]()) || from != "" && !strings.HasPrefix(from+"/", testedModule()+"/")
}

// testedModule returns the path of the user's module.
var testedModule = sync.OnceValue(func() string {
	if info, known := debug.ReadBuildInfo(); known {
		return info.Main.Path
	}
	return ""
})

// fields returns the fields of a struct, exported or not.
func (w *answerFormatter) fields(v reflect.Value, depth int) []string {
	addressable := reflect.New(v.Type()).Elem()
	addressable.Set(v)
	items := make([]string, v.NumField())
	for i := range items {
		field := addressable.Field(i)
		items[i] = v.Type().Field(i).Name + ": " + w.text(reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem(), depth)
	}
	return items
}

// literal quotes a text as Go source, with as few escapes as possible.
func literal(text string) string {
	if strings.Contains(text, `"`) && strconv.CanBackquote(text) {
		return "`" + text + "`"
	}
	return strconv.Quote(text)
}
