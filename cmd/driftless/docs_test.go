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
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/serve"
)

var update = flag.Bool("update", false, "write the pages on commands, settings and JSON anew")

// printed is what each command prints with --json. Its fields are explained where the type
// is declared.
var printed = map[string]string{
	"bench": "BenchResult", "soak": "Report", "certificates": "certificatesResult",
	"up": "ReadyCluster", "version": "versionReport", "sim": "SimReport", "replay": "ReplayResult", "explain": "ExplainResult", "explore": "exploreResult",
	"kv put": "writeResult", "kv get": "Reading", "kv del": "deleteResult", "kv cas": "writeResult", "kv list": "item", "kv watch": "item",
	"cluster status": "Status", "cluster bootstrap": "MembershipResult", "cluster add": "MembershipResult", "cluster replace": "MembershipResult",
	"cluster finalize-upgrade": "FinalizeResult", "cluster promote": "MembershipResult", "cluster remove": "MembershipResult", "cluster transfer": "MembershipResult", "cluster snapshot": "SnapshotResult",
	"cluster backup": "BackupResult", "cluster restore": "RestoreResult", "cluster recover": "RecoverResult", "config check": "configCheckResult", "context list": "contextListResult", "context use": "contextResult", "context add": "contextResult",
	"kv transact": "transactResult", "kv renew": "writeResult", "kv export": "item", "kv import": "countResult",
	"kv diff": "difference", "kv revert": "difference", "cluster inspect": "InspectResult",
	"check disk": "diskReport", "check clock": "clockReport", "check ports": "portsReport",
}

// A source is the declarations of the commands, with their comments.
type source struct {
	structs map[string]*ast.StructType
	codes   []string // rows of the table of exit codes
}

func readSource(t *testing.T) *source {
	t.Helper()
	files, err := filepath.Glob("internal/*/*.go")
	if err != nil {
		t.Fatal(err)
	}
	procedures, _ := filepath.Glob("../../internal/ops/operator/*.go")                       // The pattern is valid.
	files = append(append(files, procedures...), "../../internal/ops/clusterview/status.go") // Of equal names, the last counts.
	files = append(files, "../../internal/kvjson/item.go")
	s := &source{structs: map[string]*ast.StructType{}}
	for _, name := range append(files, "version.go", "../../internal/contexts/contexts.go", "../../internal/harness/soak/report.go") {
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
				if value, is := one(declared.Values).(*ast.BasicLit); is && strings.HasPrefix(declared.Names[0].Name, "Exit") {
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

// A jsonField is a field of a command's output.
type jsonField struct {
	path, kind, meaning string
	optional            bool
}

// fields lists the fields of a type's JSON, nested ones included.
func (s *source) fields(t *testing.T, name, prefix string) (all []jsonField) {
	t.Helper()
	for _, field := range s.structs[name].Fields.List {
		kind, inner := s.kind(field.Type)
		if len(field.Names) == 0 && field.Tag == nil { // embedded: its fields are ours
			all = append(all, s.fields(t, inner, prefix)...)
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
			t.Errorf("%s.%s: what is it? A comment behind it will be in JSON.md", name, field.Names[0])
		}
		all = append(all, jsonField{prefix + key, kind, says, option == "omitempty"})
		if inner != "" {
			below := map[bool]string{true: "[].", false: "."}[strings.HasPrefix(kind, "list")]
			all = append(all, s.fields(t, inner, prefix+key+below)...)
		}
	}
	return all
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
		if is.Sel.Name == "ID" || is.Sel.Name == "Context" || is.Sel.Name == "Item" {
			return s.kind(is.Sel)
		}
	}
	return "object", ""
}

const referenceHead = `# Command-line reference

<!-- Generated by ´go test ./cmd/driftless -run Reference -update´. -->

This page lists the ´driftless´ commands. Run ´driftless help COMMAND´ for a longer description, and for the flags of the
testing tools and of the commands that the Helm chart runs. Server flags are listed under [settings](settings.md).

You can omit ´kv´ before its subcommands, and ´status´ is short for ´cluster status´. If a key or value looks like a flag,
put it after ´--´.

## Output and exit codes

Results go to standard output, and errors and progress go to standard error. In scripts, use the exit code and
[´--json´ output](../../cmd/driftless/JSON.md), which most commands support, because the wording of messages can change.

| Exit code | Meaning |
|---|---|
%s

Commands escape control characters, for example as ´\x1b´, but ´kv get´ writes the exact bytes to a pipe or a file. An empty
file name, address, key or context is an error, because it usually comes from an unset shell variable. Long commands report
their progress, and ´kv export´ does so only when it writes to a file.

## Durations and sizes

Flags, settings, environment variables and HTTP requests all accept the same units.

| Kind | Units | Examples |
|---|---|---|
| duration | ´w´, ´d´ (24 hours), ´h´, ´m´, ´s´, ´ms´, ´us´, ´ns´, with the largest first | ´500ms´, ´1.5h´, ´1d12h´ |
| size | none for bytes; ´KiB´, ´MiB´, ´GiB´, ´TiB´ (powers of 1,024); ´kB´, ´MB´, ´GB´, ´TB´ (powers of 1,000) | ´4096´, ´2GiB´, ´500MB´ |

The final ´B´ of a size is optional, so ´2Gi´ also works.

## Common flags

Commands that connect to a cluster accept these flags. A long command applies ´--timeout´ to each of its steps, and ´kv watch´
has no timeout.

%s
A *context* holds the addresses and certificate paths for one cluster. Contexts are stored in the user's state directory,
or under ´XDG_STATE_HOME´ if that variable is an absolute path. Contexts created by ´driftless up´ use no proxy.
`

const fieldsHead = `# JSON output reference

<!-- Generated by ´go test ./cmd/driftless -run Reference -update´. -->

With ´--json´, the [commands](../../docs/reference/commands.md) below print one JSON object per line. Use this output in
scripts: its fields are stable across releases, although later releases may add more.

A field marked ´?´ may be absent. ´servers[].id´ means the ´id´ field of each element in the ´servers´ array.

´kv export´ can end with a line that is not a key: ´{"progress":true}´ if there are no keys, and ´{"incomplete":true}´ if it
has failed partway, as ´kv list´ does. ´kv import´ needs these lines to tell a failed export from a complete one.
`

const settingsHead = `# Server configuration reference

<!-- Generated by ´go test ./cmd/driftless -run Reference -update´. -->

You can give each setting of ´driftless serve´ as a flag (´--log-level´), as an environment variable
(´DRIFTLESS_LOG_LEVEL´) or in the YAML configuration file (´log-level´). A flag overrides an environment variable, which
overrides the file. Restart the server to apply a change.

- ´driftless config example´ prints a configuration file with all settings, and ´driftless config check FILE´ validates
  your file without starting a server.
- Write [durations and sizes](commands.md#durations-and-sizes) with units, as in ´7d´ and ´2GiB´.
- Paths in the configuration file are relative to the file's directory, and ´~/´ is the home directory. If a relative
  path exists only in the working directory, or has a server's data there, the server refuses to start.
- An empty value or ´null´ leaves a setting unset. It is an error for ´ca´, ´certificate´, ´peer-ca´, ´peer-certificate´,
  ´peer-name´, ´operators´, ´access´ and ´backup-to´, because an unset variable in a template would turn a protection off.
  An empty flag or variable can't override a value in the file.
`

// settingsPage returns docs/reference/settings.md.
func settingsPage(k *kong.Kong) []byte {
	page, group := bytes.NewBufferString(strings.ReplaceAll(settingsHead, "´", "`")), ""
	for _, flag := range cli.CommandNode(k, "serve").Flags {
		if !serve.IsSetting(flag) || flag.Hidden {
			continue
		}
		if flag.Group.Title != group {
			group = flag.Group.Title
			fmt.Fprintf(page, "\n## %s\n\n| Setting | Meaning |\n|---|---|\n", group)
		}
		fmt.Fprintf(page, "| `%s` | %s |\n", flag.Name, flag.Help)
	}
	return page.Bytes()
}

// A referencePage is docs/reference/commands.md. It describes common flags, and the fields of each type, once.
type referencePage struct {
	bytes.Buffer
	fields    bytes.Buffer // JSON.md
	source    *source
	common    []*kong.Flag
	described map[string]string // the first command that prints a type
}

// reference returns docs/reference/commands.md and JSON.md.
func reference(t *testing.T, k *kong.Kong) (commands, fields []byte) {
	t.Helper()
	page := &referencePage{source: readSource(t), described: map[string]string{}}
	page.common = slices.DeleteFunc(slices.Clone(cli.CommandNode(k, "kv cas").Flags), func(f *kong.Flag) bool {
		return f.Name == "json" || f.Name == "ttl"
	})
	common := ""
	for _, flag := range page.common {
		common += fmt.Sprintf("- `%s` %s", flag.Summary(), flag.Help)
		for _, variable := range flag.Envs {
			common += " Environment variable: `" + variable + "`."
		}
		common += "\n"
	}
	fmt.Fprintf(page, strings.ReplaceAll(referenceHead, "´", "`"), strings.Join(page.source.codes, "\n"), common)
	page.fields.WriteString(strings.ReplaceAll(fieldsHead, "´", "`"))
	for _, leaf := range k.Model.Leaves(true) {
		page.writeCommand(leaf)
		if path := cli.CommandPath(leaf); hasFlag(leaf, "json") != (printed[path] != "") {
			t.Errorf("driftless %s: --json and the table 'printed' disagree", path)
		} else if printed[path] != "" {
			page.writeJSON(t, path)
		}
	}
	page.fields.WriteString(incidentsSection(t))
	return page.Bytes(), page.fields.Bytes()
}

// incidentsSection returns the last section of JSON.md, which is not generated.
func incidentsSection(t *testing.T) string {
	t.Helper()
	const heading = "\n## Incidents\n"
	text, err := os.ReadFile("JSON.md")
	_, section, found := strings.Cut(string(text), heading)
	if !found {
		t.Fatalf("got no section on incidents in JSON.md and %v, want one", err)
	}
	return heading + section
}

func hasFlag(leaf *kong.Node, name string) bool {
	return slices.ContainsFunc(leaf.Flags, func(flag *kong.Flag) bool { return flag.Name == name })
}

// summarized are the commands whose flags only --help describes, because they are testing tools or the Helm chart runs them.
var summarized = []string{
	"cluster rollout", "cluster issue-secrets", "check disk", "check ports", "bench", "soak", "sim", "replay", "playground", "explore",
}

// writeCommand writes a command's summary, arguments and flags.
func (p *referencePage) writeCommand(leaf *kong.Node) {
	path := cli.CommandPath(leaf)
	fmt.Fprintf(p, "\n## `driftless %s`\n\n%s", path, leaf.Help)
	if len(leaf.Aliases) > 0 {
		fmt.Fprintf(p, " Alias: `%s`.", strings.Join(leaf.Aliases, "`, `"))
	}
	if slices.Contains(summarized, path) {
		p.WriteString("\n")
		return
	}
	rows := ""
	for _, argument := range leaf.Positional {
		rows += fmt.Sprintf("- `%s` %s\n", strings.ReplaceAll(argument.Summary(), " ...", "..."), argument.Help)
	}
	for _, flag := range leaf.Flags {
		common := slices.ContainsFunc(p.common, func(c *kong.Flag) bool { return c.Name == flag.Name && c.Help == flag.Help }) ||
			strings.HasPrefix(flag.Help, "Time to wait for each ")
		if !common && !flag.Hidden && flag.Name != "any-core" && flag.Name != "json" && !serve.IsSetting(flag) {
			rows += fmt.Sprintf("- `%s` %s\n", strings.ReplaceAll(flag.Summary(), ",...", ""), flag.Help)
		}
	}
	if p.WriteString("\n"); rows != "" {
		p.WriteString("\n" + rows)
	}
}

// writeJSON writes the fields that a command prints, or names the command that has the same.
func (p *referencePage) writeJSON(t *testing.T, path string) {
	t.Helper()
	fmt.Fprintf(&p.fields, "\n## `driftless %s`\n\n", path)
	if first := p.described[printed[path]]; first != "" {
		fmt.Fprintf(&p.fields, "Prints the same fields as `%s`.\n", first)
		return
	}
	p.described[printed[path]] = path
	p.fields.WriteString("| Field | Meaning |\n|---|---|\n")
	for _, field := range p.source.fields(t, printed[path], "") {
		name := field.path + map[bool]string{true: "?"}[field.optional]
		fmt.Fprintf(&p.fields, "| `%s` | %s |\n", name, strings.TrimSuffix(field.meaning, "."))
	}
}

func TestTheReferenceSaysWhatTheProgramDoes(t *testing.T) {
	k, err := commandLine(cli.Streams{Out: io.Discard, Err: os.Stderr})
	if err != nil {
		t.Fatal(err)
	}
	commands, fields := reference(t, k)
	for path, want := range map[string][]byte{
		"../../docs/reference/commands.md": commands,
		"../../docs/reference/settings.md": settingsPage(k),
		"JSON.md":                          fields,
	} {
		if *update {
			if err := os.WriteFile(path, want, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s is not what the program does (%v): go test ./cmd/driftless -run Reference -update", path, err)
		}
	}
}
