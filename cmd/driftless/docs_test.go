package main

import (
	"bytes"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
)

var update = flag.Bool("update", false, "write docs/cli.md anew")

// printed is what each command prints with --json. Its fields are explained where the type
// is declared.
var printed = map[string]string{
	"bench": "benchResult", "soak": "Report", "certificates": "certificatesResult",
	"up": "readyCluster", "version": "versionReport", "sim": "report", "replay": "replayResult", "explain": "explainResult", "explore": "exploration",
	"kv put": "writeResult", "kv get": "item", "kv del": "writeResult", "kv cas": "writeResult", "kv list": "item", "kv watch": "item",
	"cluster status": "clusterStatus", "cluster bootstrap": "membershipResult", "cluster add": "membershipResult", "cluster replace": "membershipResult",
	"cluster finalize-upgrade": "finalizeResult", "cluster promote": "membershipResult", "cluster remove": "membershipResult", "cluster transfer": "membershipResult", "cluster snapshot": "snapshotResult",
	"cluster backup": "backupResult", "cluster restore": "restoreResult", "cluster recover": "recovery", "config check": "configCheckResult", "context list": "contextListResult", "context use": "contextResult", "context add": "contextResult",
	"check disk": "diskReport", "check clock": "clockReport", "check ports": "portsReport",
}

// A source is the declarations of this package, with their comments.
type source struct {
	structs map[string]*ast.StructType
	codes   []string // rows of the table of exit codes
}

func readSource(t *testing.T) *source {
	t.Helper()
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	s := &source{structs: map[string]*ast.StructType{}}
	for _, name := range append(files, "../../internal/contexts/contexts.go", "../../internal/soak/report.go") {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(node ast.Node) bool {
			switch declared := node.(type) {
			case *ast.TypeSpec:
				if body, is := declared.Type.(*ast.StructType); is {
					s.structs[declared.Name.Name] = body
				}
			case *ast.ValueSpec:
				if value, is := one(declared.Values).(*ast.BasicLit); is && strings.HasPrefix(declared.Names[0].Name, "exit") {
					s.codes = append(s.codes, fmt.Sprintf("| %s | %s |", value.Value, strings.TrimSpace(declared.Comment.Text())))
				}
			}
			return true
		})
	}
	return s
}

func one(values []ast.Expr) ast.Expr {
	if len(values) != 1 {
		return nil
	}
	return values[0]
}

// fields writes a row for each field of a type's JSON.
func (s *source) fields(t *testing.T, out io.Writer, name, prefix string) {
	t.Helper()
	for _, field := range s.structs[name].Fields.List {
		kind, inner := s.kind(field.Type)
		if len(field.Names) == 0 && field.Tag == nil { // embedded: its fields are ours
			s.fields(t, out, inner, prefix)
			continue
		}
		if field.Tag == nil {
			continue
		}
		tag, _ := strconv.Unquote(field.Tag.Value)
		key, option, _ := strings.Cut(reflect.StructTag(tag).Get("json"), ",")
		if key == "-" {
			continue
		}
		says := strings.Join(strings.Fields(field.Doc.Text()+" "+field.Comment.Text()), " ")
		if says == "" {
			t.Errorf("%s.%s: what is it? A comment behind it will be in docs/cli.md", name, field.Names[0])
		}
		if option == "omitempty" {
			kind += ", if any"
		}
		fmt.Fprintf(out, "| `%s%s` | %s | %s |\n", prefix, key, kind, says)
		if inner != "" {
			below := map[bool]string{true: "[].", false: "."}[strings.HasPrefix(kind, "list")]
			s.fields(t, out, inner, prefix+key+below)
		}
	}
}

// kind is what a Go type is in JSON, and the type of this package that stands in it.
func (s *source) kind(of ast.Expr) (kind, inner string) {
	switch is := of.(type) {
	case *ast.StarExpr:
		return s.kind(is.X)
	case *ast.ArrayType:
		element, inner := s.kind(is.Elt)
		if element == "byte" {
			return "text in base64", ""
		}
		return "list of " + strings.TrimSuffix(element, "s") + "s", inner
	case *ast.MapType:
		element, inner := s.kind(is.Value)
		if inner == "" {
			return "object of " + element + "s", ""
		}
		return "object of objects", inner
	case *ast.Ident:
		if s.structs[is.Name] != nil {
			return "object", is.Name
		}
		if named := map[string]string{"string": "text", "bool": "true or false", "byte": "byte"}[is.Name]; named != "" {
			return named, ""
		}
		return "number", ""
	case *ast.SelectorExpr:
		if is.Sel.Name == "ID" || is.Sel.Name == "Context" {
			return s.kind(is.Sel)
		}
	}
	return "object", ""
}

// reference writes docs/cli.md.
func reference(t *testing.T) []byte {
	t.Helper()
	k, err := commandLine(streams{out: io.Discard, err: os.Stderr})
	if err != nil {
		t.Fatal(err)
	}
	s := readSource(t)
	var out bytes.Buffer
	fmt.Fprint(&out, `# The command line

Generated from the program by `+"`go test ./cmd/driftless -run Reference -update`"+`, and held to it by
the same test.

Commands print results to standard output and all else to standard error. With `+"`--json`"+` they
print one object a line. Its fields stay what they are; new ones may come. Times in the names
of fields are in what they end with; `+"`_ms`"+` are milliseconds.

| exit code | |
|---|---|
`+strings.Join(s.codes, "\n")+"\n")
	for _, leaf := range k.Model.Leaves(true) {
		path := commandPath(leaf)
		writeCommand(&out, leaf, path)
		if hasFlag(leaf, "json") != (printed[path] != "") {
			t.Errorf("driftless %s: --json and the table 'printed' disagree", path)
		} else if printed[path] != "" {
			fmt.Fprint(&out, "\n| JSON | | |\n|---|---|---|\n")
			s.fields(t, &out, printed[path], "")
		}
	}
	return out.Bytes()
}

func hasFlag(leaf *kong.Node, name string) bool {
	for _, flag := range leaf.Flags {
		if flag.Name == name {
			return true
		}
	}
	return false
}

// writeCommand writes what there is to say of a command but for its JSON.
func writeCommand(out io.Writer, leaf *kong.Node, path string) {
	fmt.Fprintf(out, "\n## `driftless %s`\n\n%s\n", path, leaf.Help)
	if leaf.Detail != "" {
		fmt.Fprintf(out, "\n```text\n%s\n```\n", strings.TrimSpace(leaf.Detail))
	}
	var rows strings.Builder
	for _, argument := range leaf.Positional {
		fmt.Fprintf(&rows, "| `%s` | %s |\n", argument.Summary(), cell(argument.Help))
	}
	for _, flag := range leaf.Flags {
		if flag.Hidden || flag.Name == "help" || isSetting(flag) && path != "serve" {
			continue
		}
		variable := ""
		if len(flag.Envs) > 0 && !isSetting(flag) {
			variable = " Or `" + flag.Envs[0] + "`."
		}
		fmt.Fprintf(&rows, "| `%s` | %s%s |\n", flag.Summary(), cell(flag.Help), variable)
	}
	if rows.Len() > 0 {
		fmt.Fprintf(out, "\n| | |\n|---|---|\n%s", rows.String())
	}
}

func cell(text string) string { return strings.ReplaceAll(text, "|", "\\|") }

func TestTheReferenceSaysWhatTheProgramDoes(t *testing.T) {
	const path = "../../docs/cli.md"
	want := reference(t)
	if *update {
		if err := os.WriteFile(path, want, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, want) {
		t.Errorf("docs/cli.md is not what the program does (%v): go test ./cmd/driftless -run Reference -update", err)
	}
}
