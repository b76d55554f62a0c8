package harness

import (
	"fmt"
	"go/format"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"text/template"
)

// A call is one call on a machine, as the templates of a [Library] see it. They may use
// check(error), err and t.
type call struct {
	kind     string // the template's name, "new" or "read"
	Machine  string // its variable
	Number   int    // unique, for variables
	Snapshot int    // the snapshot's number
	Index    uint64 // of the snapshot to restore

	Entries []Entry
	Lent    bool   // overwrite what was lent afterwards
	Into    string // the variable to declare for the response at position At; or empty
	At      int
	Failed  bool // this call returned an error or panicked

	Low, High uint64 // the bounds of the index that "open" stores in the variable opened
}

// A testWriter writes a finding as a Go test that needs no package of this module.
type testWriter struct {
	*finding
	library   *Library
	templates *template.Template
	body      strings.Builder
	declared  map[string]bool
	count     int
}

// regressionTest returns the source of a test file.
func (d *finding) regressionTest(s *Subject, testName string, from callSite) string {
	w := &testWriter{finding: d, library: &s.Library, declared: map[string]bool{}}
	w.templates = template.Must(template.New("").Funcs(template.FuncMap{
		"bytes": func(data []byte) string { return "[]byte(" + literal(string(data)) + ")" },
	}).Parse(s.Code))
	w.writeCalls()
	body := w.withDeclarations()

	user := userSource{callSite: from, imports: map[string]string{}, copied: map[int]string{}}
	head := user.declare("newMachine", s.New)
	if mentions(body, "read") {
		head += user.declare("read", s.Read)
	}
	if mentions(body, "check") {
		head += "check := func(err error) {\nif err != nil {\nt.Helper()\nt.Fatal(err)\n}\n}\n"
	}
	code := fmt.Sprintf("func %sReplay(t *testing.T) {\n%s%s\n%s}\n", identifier(testName), user.locals(), head, body)

	imports := map[string]string{"bytes": "bytes", "fmt": "fmt", "reflect": "reflect", "testing": "testing", "time": "time"}
	maps.Copy(imports, s.Imports)
	maps.Copy(imports, user.imports)
	file := fmt.Sprintf("package %s\n\nimport (\n%s)\n\n%s", from.packageName(), importLines(code, imports), code)
	if formatted, err := format.Source([]byte(file)); err == nil {
		return string(formatted)
	}
	return file
}

// writeCalls writes the calls that led to the failure, then those of the reference and the comparison.
func (w *testWriter) writeCalls() {
	f := w.failure
	for i, c := range f.calls {
		if i == len(f.calls)-1 {
			c.Failed = f.kind == methodFailed
			if f.kind == responseDiffers {
				c.Into, c.At, c.Lent = "got", int(f.answered-c.Entries[0].Index), false
			}
		}
		w.write(c)
	}
	switch f.kind {
	case methodFailed:
		return
	case readVaries:
		w.body.WriteString("want := fmt.Sprint(read(reference))\ngot := read(reference)\n")
	case responseDiffers, readDiffers:
		w.writeReference()
	}
	condition := "fmt.Sprint(got) != fmt.Sprint(want)"
	if f.differs() && (f.got.nested || f.want.nested) {
		condition = "!reflect.DeepEqual(got, want)"
	}
	fmt.Fprintf(&w.body, "if %s {\nt.Fatalf(\"got %%+v, want %%+v\", got, want)\n}\n", condition)
}

func (w *testWriter) writeReference() {
	f := w.failure
	w.body.WriteString("\n// The reference only applies the log.\n")
	if w.script.late {
		w.body.WriteString("time.Sleep(time.Second)\n")
	}
	// A repair may change the index that Open returns, and the reference must follow it.
	followsOpen := f.kind == readDiffers && f.calls[len(f.calls)-2].kind == "open"
	if followsOpen {
		w.body.WriteString("reopened := opened\n")
	}
	for _, c := range f.referenceCalls {
		switch {
		case c.kind != "apply":
			w.write(c)
		case followsOpen:
			fmt.Fprintf(&w.body, "if reopened >= %d {\n", c.Entries[0].Index)
			w.write(c)
			w.body.WriteString("}\n")
		case c.Entries[0].Index == f.answered:
			c.Into = "want"
			w.write(c)
			return
		case c.Entries[0].Index <= f.index:
			w.write(c)
		}
	}
	w.body.WriteString("want := read(reference)\n")
}

func (w *testWriter) write(c call) {
	w.count++
	c.Number = w.count
	switch c.kind {
	case "new":
		w.writeNew(c.Machine)
	case "read":
		if w.failure.kind == readDiffers {
			w.body.WriteString("got := ")
		}
		fmt.Fprintf(&w.body, "read(%s)\n", c.Machine)
	default:
		var code strings.Builder
		if err := w.templates.ExecuteTemplate(&code, c.kind, c); err != nil {
			panic(err) // the templates are constants
		}
		for line := range strings.Lines(code.String()) {
			line = strings.TrimSpace(line)
			if line != "" {
				w.body.WriteString(line + "\n")
			}
		}
	}
}

func (w *testWriter) writeNew(machine string) {
	directory := ""
	if w.library.OnDisk {
		directory = machine + "Directory"
	}
	if w.declared[machine] {
		fmt.Fprintf(&w.body, "%s = newMachine(%s) // after the crash\n", machine, directory)
		return
	}
	w.declared[machine] = true
	if directory != "" {
		fmt.Fprintf(&w.body, "%s := t.TempDir()\n", directory)
	}
	fmt.Fprintf(&w.body, "%s := newMachine(%s)\n", machine, directory)
}

var declaration = regexp.MustCompile(`(?m)^(?:var )?([a-z]\w*)(?:, \w+)? (?::=|bytes\.Buffer)`)

// withDeclarations completes the body so that it compiles, and repeats it if the failure
// depends on chance.
func (w *testWriter) withDeclarations() string {
	body := w.body.String()
	for _, match := range declaration.FindAllStringSubmatch(body, -1) {
		if len(regexp.MustCompile(`\b`+match[1]+`\b`).FindAllString(body, 2)) == 1 {
			body += "_ = " + match[1] + "\n"
		}
	}
	if strings.Contains(body, "err = ") {
		body = "var err error\n" + body
	}
	if w.library.OnDisk {
		body = "var opened uint64\n" + body
	}
	if w.chance {
		body = "for try := 0; try < 100; try++ { // it does not fail every time\n" + body + "}\n"
	}
	return body
}

func mentions(code, function string) bool {
	return regexp.MustCompile(`\b` + function + `\(`).MatchString(code)
}

// importLines returns the imports that code uses, the standard library's first.
func importLines(code string, imports map[string]string) string {
	var standard, others string
	used := packagesIn(code)
	for _, name := range slices.Sorted(maps.Keys(imports)) {
		line := fmt.Sprintf("%q\n", imports[name])
		if name != path.Base(imports[name]) {
			line = name + " " + line
		}
		switch first, _, _ := strings.Cut(imports[name], "/"); {
		case !used[name]:
		case strings.Contains(first, "."):
			others += line
		default:
			standard += line
		}
	}
	return standard + "\n" + others
}

// identifier turns the name of a test or subtest into that of a function.
func identifier(testName string) string {
	return regexp.MustCompile(`[^\pL\pN]+`).ReplaceAllString(testName, "_")
}
