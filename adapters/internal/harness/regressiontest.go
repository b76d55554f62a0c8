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

// A call is one call of a state machine's method, and is the data for the templates in [Library.Code]. The generated
// statements may use check(error), err and t.
type call struct {
	// kind is the name of a template, or "new" or "read".
	kind string
	// Machine is the name of the state machine's variable.
	Machine string
	// Number is unique to this call, for use in variable names.
	Number int
	// Snapshot is the number of the snapshot to take, persist or restore.
	Snapshot int
	// Index is the log index of the snapshot to restore.
	Index uint64

	Entries []Entry
	// Lent says to overwrite, after the call, the memory that Apply must not keep.
	Lent bool
	// Into is the variable to declare for the response at position At in the batch, or empty.
	Into string
	At   int
	// Failed is true if this call returned an error or panicked.
	Failed bool

	// Low and High are the bounds for the index that the template "open" stores in the variable opened.
	Low, High uint64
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

// regressionTest returns the source of a test file that reproduces the finding.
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

// writeCalls writes the calls that led to the failure, then the reference's calls, and then the comparison of the two
// results.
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
	// Fixing the bug may change the index that Open returns, so the reference applies the log up to whichever index
	// that is.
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
			// The templates are constants, so an error is a bug in the adapter.
			panic(err)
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

// withDeclarations returns the test's body, completed so that it compiles. If the failure depends on chance, the body
// runs in a loop.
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

// importLines returns the lines of an import block for the packages that code uses, with the standard library first.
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

// identifier turns the name of a test or subtest into a valid function name.
func identifier(testName string) string {
	return regexp.MustCompile(`[^\pL\pN]+`).ReplaceAllString(testName, "_")
}
