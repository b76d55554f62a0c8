package trace

import (
	"fmt"
	"strconv"
	"strings"
)

// A field is a line of a header: a name and a value, which lasts to the line's end.
type field struct{ name, value string }

// header writes the first block: lines of a name, a blank and a value.
func (w *blockWriter) header(fields ...field) {
	w.begin(headerBlock)
	for _, f := range fields {
		value := strings.ReplaceAll(f.value, "\n", " ")
		w.pending = append(w.pending, fmt.Sprintf("%s %s\n", f.name, value)...)
	}
	w.end()
}

// header reads the first block and passes each line to parse, which returns false for an unknown
// name.
func (r *blockReader) header(version int, parse func(field) (known bool, err error)) error {
	kind, err := r.next()
	if err != nil {
		return err
	}
	switch kind {
	case headerBlock:
	case 0:
		return r.problem(Truncated, "there is no header")
	default:
		return r.problem(Malformed, "it does not begin with a header")
	}
	lines := strings.Split(strings.TrimSuffix(string(r.rest), "\n"), "\n")
	for i, line := range lines {
		name, value, _ := strings.Cut(line, " ")
		f := field{name, value}
		if i == 0 {
			written, err := strconv.Atoi(value)
			switch {
			case name != "version" || err != nil || written < 1:
				return r.problem(Malformed, "its header does not begin with a version")
			case written > version:
				return r.problem(Newer, "%s", newerFormatText(written, version, toolVersionIn(lines)))
			}
			r.version = written
			continue
		}
		known, err := parse(f)
		if err != nil {
			return r.problem(Malformed, "%s %q: %v", name, value, err)
		}
		if !known {
			return r.problem(Malformed, "its header has an unknown line %q", name)
		}
	}
	return nil
}

// toolVersionIn returns the version of the program that wrote a header of any format version, or "".
func toolVersionIn(lines []string) string {
	for _, line := range lines {
		if tool, is := strings.CutPrefix(line, "tool "); is {
			return tool
		}
	}
	return ""
}

// newerFormatText names a file's format version and the program that can read it.
func newerFormatText(written, known int, tool string) string {
	if tool == "" {
		tool = "the program that wrote it"
	} else {
		tool = "driftless " + tool + ", which wrote it"
	}
	return fmt.Sprintf("format version %d, and this program reads versions 1 to %d: use %s, or a newer one", written, known, tool)
}

// hexadecimal writes a hash.
func hexadecimal(n uint64) string { return fmt.Sprintf("%016x", n) }

// optionOf parses "name=value".
func optionOf(text string) Option {
	name, value, _ := strings.Cut(text, "=")
	return Option{Name: name, Value: value}
}
