package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/serve"
	"github.com/driftless-raft/driftless/internal/checks/surface"
)

// promisedBy lists what can be typed, hidden commands included: scripts that complete a command
// line may have been stored by an earlier release.
func promisedBy(command *kong.Node, to surface.Promises) {
	path, needed := "driftless "+cli.CommandPath(command), []string(nil)
	for _, alias := range command.Aliases {
		to.Add(strings.TrimSuffix(path, command.Name)+alias, "same as "+command.Name)
	}
	for i, argument := range command.Positional {
		name := fmt.Sprintf("argument %d", i+1)
		to.Add(path+" "+name, typeAndDefault(argument), limits(argument)...)
		if argument.Required {
			needed = append(needed, name)
		}
	}
	for _, flag := range command.Flags {
		name := "--" + flag.Name
		to.Add(path+" "+name, typeAndDefault(flag.Value), limits(flag.Value)...)
		for _, alias := range flag.Aliases {
			to.Add(path+" --"+alias, "same as "+name)
		}
		if flag.Short != 0 {
			to.Add(fmt.Sprintf("%s -%c", path, flag.Short), "same as "+name)
		}
		if flag.Tag.Negatable != "" {
			to.Add(path+" --no-"+flag.Name, "switch")
		}
		if flag.Required {
			needed = append(needed, name)
		}
	}
	if needed == nil {
		to.Add(path, "command")
	} else {
		to.Add(path, "command", "needs "+strings.Join(needed, ", "))
	}
}

// typeAndDefault returns the type and default of a flag or an argument.
func typeAndDefault(value *kong.Value) string {
	if value.HasDefault {
		return fmt.Sprintf("%s, default %s", kind(value.Target.Type()), value.Default)
	}
	return kind(value.Target.Type())
}

func kind(t reflect.Type) string {
	if t == reflect.TypeFor[time.Duration]() {
		return "time"
	}
	switch t.Kind() {
	case reflect.Pointer:
		return kind(t.Elem())
	case reflect.Slice:
		return "list of " + kind(t.Elem())
	case reflect.Map:
		return "list of " + kind(t.Key()) + "=" + kind(t.Elem())
	case reflect.Bool:
		return "switch"
	case reflect.Float32, reflect.Float64:
		return "number"
	}
	if t.PkgPath() == "" && t.Kind() != reflect.String { // a type with a name may be written in its own way
		return "whole number"
	}
	return "text"
}

// limits are of what a flag or an argument takes.
func limits(value *kong.Value) []string {
	var found []string
	if value.Enum != "" {
		found = append(found, "one of "+strings.Join(strings.Split(value.Enum, ","), ", "))
	}
	switch t := value.Target.Type(); {
	case kind(t) != "whole number":
	case t.Kind() == reflect.Uint32:
		return append(found, "from 0", "up to 4294967295")
	case t.Kind() == reflect.Uint64:
		return append(found, "from 0")
	}
	return found
}

// answers lists the fields of what a command prints with --json.
func answers(t *testing.T, s *source, command *kong.Node, to surface.Promises) {
	path := cli.CommandPath(command)
	if printed[path] == "" {
		return
	}
	for _, field := range s.fields(t, printed[path], "") {
		restriction := ""
		if field.optional {
			restriction = "may be missing"
		}
		to.Add("driftless "+path+" --json prints "+field.path, field.kind, restriction)
	}
}

// exitCodes lists the constants that begin with Exit.
func exitCodes(t *testing.T, to surface.Promises) {
	file, err := parser.ParseFile(token.NewFileSet(), "internal/cli/cli.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(file, func(node ast.Node) bool {
		if declared, is := node.(*ast.ValueSpec); is {
			name, exits := strings.CutPrefix(declared.Names[0].Name, "Exit")
			if code, is := one(declared.Values).(*ast.BasicLit); is && exits {
				to.Add("exit code "+code.Value, name)
			}
		}
		return true
	})
}

func TestTheCommandLineKeepsItsPromises(t *testing.T) {
	k, err := commandLine(cli.Streams{Out: io.Discard, Err: os.Stderr})
	if err != nil {
		t.Fatal(err)
	}
	commands, settings, s := surface.Promises{}, surface.Promises{}, readSource(t)
	exitCodes(t, commands)
	for _, command := range k.Model.Leaves(false) {
		promisedBy(command, commands)
		answers(t, s, command, commands)
		for _, flag := range command.Flags {
			for _, variable := range flag.Envs {
				settings.Add("variable "+variable, "--"+flag.Name)
			}
			if serve.IsSetting(flag) {
				settings.Add(flag.Name, typeAndDefault(flag.Value), limits(flag.Value)...)
			}
		}
	}
	commands.Check(t, "commands", *update)
	settings.Check(t, "settings", *update)
}

// What has been typed, and written into scripts and files, since 0.6.0 is understood.
func TestCommandLinesOfEarlierReleasesMakeSense(t *testing.T) {
	released, err := filepath.Abs("../../internal/checks/surface/testdata/0.6.0")
	if err != nil {
		t.Fatal(err)
	}
	lines, err := os.ReadFile(filepath.Join(released, "commands.txt"))
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(released) // some name its file of settings
	for line := range strings.Lines(string(lines)) {
		k, err := commandLine(cli.Streams{Out: io.Discard, Err: os.Stderr}, withoutOtherCommands(strings.Fields(line)))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := k.Parse(strings.Fields(line)); err != nil {
			t.Errorf("driftless %s: %v", strings.TrimSpace(line), err)
		}
	}
}
