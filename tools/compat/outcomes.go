package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// An outcome is the result of a command, an HTTP request or a library call.
type outcome struct {
	name    string
	code    int               // the exit code or the HTTP status
	headers map[string]string // selected headers of an HTTP response
	answers []any             // the JSON values in the output
	text    string            // output that is not JSON but is read by programs
	stderr  string            // the standard error or a JSON parsing error, which reports show but do not compare
	loose   bool              // whether to compare only the types of JSON values
}

// varyingFields lists fields whose value depends on the run or is meant for people.
// Only their presence and type are compared.
var varyingFields = map[string]bool{
	"cluster": true, "leader": true, "term": true, "role": true, "applied": true, "last": true, "durable": true, "commit": true, "match": true, "first": true,
	"incarnation": true, "index": true, "bytes": true, "version": true, "core": true, "release": true, "message": true, "problem": true, "go": true,
	"Cluster": true, "process": true, "newest_release": true, "supported_release": true,
	"time_us": true, "free_bytes": true, "uptime_ms": true, "restarts": true, "lasted_ms": true,
}

// counterFields lists fields that map event names to counts. Their keys vary between
// runs.
var counterFields = map[string]bool{"sometimes": true, "faults": true, "checks": true}

// decode parses a sequence of JSON values.
func decode(text []byte) (values []any, err error) {
	for from := json.NewDecoder(bytes.NewReader(text)); ; {
		var value any
		err := from.Decode(&value)
		if errors.Is(err, io.EOF) {
			return values, nil
		}
		if err != nil {
			return nil, fmt.Errorf("%.80q is no JSON: %w", text, err)
		}
		values = append(values, value)
	}
}

// differences lists the parts of the released outcome o that are missing or different in the outcome got. Additional
// JSON fields and headers in got are allowed.
func (o *outcome) differences(got *outcome) []string {
	var found []string
	if o.code != got.code {
		found = append(found, fmt.Sprintf("the code is %d, and was %d%s", got.code, o.code, excerpt(got)))
	}
	for name, value := range o.headers {
		if got.headers[name] != value {
			found = append(found, fmt.Sprintf("the header %s is %q, and was %q", name, got.headers[name], value))
		}
	}
	if o.text != got.text {
		found = append(found, fmt.Sprintf("the text is %.60q, and was %.60q", got.text, o.text))
	}
	if len(o.answers) != len(got.answers) {
		found = append(found, fmt.Sprintf("there are %d answers, and were %d%s", len(got.answers), len(o.answers), excerpt(got)))
	}
	for i := range min(len(o.answers), len(got.answers)) {
		compare("", o.answers[i], got.answers[i], !o.loose, &found)
	}
	for i := range found {
		found[i] = o.name + ": " + found[i]
	}
	return found
}

// excerpt returns the beginning of an outcome's standard error, or else of its first JSON value, for use in an error
// message.
func excerpt(o *outcome) string {
	text := []byte(o.stderr)
	if len(text) == 0 && len(o.answers) > 0 {
		text, _ = json.Marshal(o.answers[0])
	}
	if len(text) == 0 {
		return ""
	}
	return fmt.Sprintf(": %.300s", text)
}

// compare compares an old JSON value with a new value, and appends to found a description of each part that is missing
// or different. Unless valuesMatter is true, only the types are compared.
func compare(path string, was, is any, valuesMatter bool, found *[]string) {
	place := cmp.Or(strings.TrimPrefix(path, "."), "the answer")
	if was == nil {
		return // No client can have relied on a null, so any new value is compatible.
	}
	if kind(was) != kind(is) {
		*found = append(*found, fmt.Sprintf("%s is %s, and was %s", place, kind(is), kind(was)))
		return
	}
	switch was := was.(type) {
	case map[string]any:
		is, _ := is.(map[string]any)
		for _, name := range slices.Sorted(maps.Keys(was)) {
			before := was[name]
			inner := is[name]
			if _, present := is[name]; !present {
				if !dependsOnTiming(path, name) {
					*found = append(*found, fmt.Sprintf("%s is missing", strings.TrimPrefix(path+"."+name, ".")))
				}
				continue
			}
			if counterFields[name] {
				before = map[string]any{}
			}
			compare(path+"."+name, before, inner, valuesMatter && !varyingFields[name], found)
		}
	case []any:
		is, _ := is.([]any)
		if valuesMatter && len(was) != len(is) {
			*found = append(*found, fmt.Sprintf("%s has %d elements, and had %d", place, len(is), len(was)))
		}
		for i := range min(len(was), len(is)) {
			compare(fmt.Sprintf("%s[%d]", path, i), was[i], is[i], valuesMatter, found)
		}
	default:
		if valuesMatter && was != is && !isLargerQuota(path, was, is) {
			*found = append(*found, fmt.Sprintf("%s is %.80v, and was %.80v", place, is, was))
		}
	}
}

// dependsOnTiming reports whether a field's presence depends on timing, so that its absence is no incompatibility. The
// console's history omits a field from each period that has no data for it, and which periods have data varies between runs.
func dependsOnTiming(path, name string) bool {
	optional := []string{"summary", "rate", "commit_ms", "fsync_ms"}
	return strings.HasPrefix(path, ".history[") && slices.Contains(optional, name)
}

// isLargerQuota reports whether a field is the storage quota and has grown. That is compatible, because only a smaller
// quota could break an application.
func isLargerQuota(path string, was, is any) bool {
	before, _ := was.(float64)
	now, _ := is.(float64)
	return strings.HasSuffix(path, ".quota_bytes") && now > before
}

// kind names a JSON value's type.
func kind(value any) string {
	switch value.(type) {
	case nil:
		return "null"
	case bool:
		return "true or false"
	case float64:
		return "a number"
	case string:
		return "text"
	case []any:
		return "a list"
	}
	return "an object"
}
