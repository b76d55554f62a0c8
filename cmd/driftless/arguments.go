package main

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/driftless-raft/driftless/internal/userfile"
)

// subcommand returns the command below a node that has a name or an alias, or nil.
func subcommand(node *kong.Node, name string) *kong.Node {
	for _, child := range node.Children {
		if child.Name == name || slices.Contains(child.Aliases, name) {
			return child
		}
	}
	return nil
}

// commandPath returns the words of a command, such as "kv put". Kong's own paths include the aliases.
func commandPath(node *kong.Node) string {
	if node.Parent == nil {
		return ""
	}
	return strings.TrimSpace(commandPath(node.Parent) + " " + node.Name)
}

// normalize turns what users expect from other tools into a command line that kong accepts.
func normalize(root *kong.Node, words []string) ([]string, error) {
	if len(words) == 0 {
		return []string{"--help"}, nil
	}
	var path []string
	node, help := root, false
	for ; len(words) > 0 && len(node.Children) > 0; words = words[1:] {
		if words[0] == "help" {
			help = true
			continue
		}
		next := subcommand(node, words[0])
		if next == nil && node == root {
			next = shortcut(root, words[0])
		}
		if next == nil {
			break
		}
		node, path = next, strings.Fields(commandPath(next))
	}
	switch {
	case help:
		return slices.Concat(path, words, []string{"--help"}), nil
	case len(path) == 2 && path[0] == "kv":
		words, err := separateValues(node, words)
		return append(path, words...), err
	}
	return append(path, words...), nil
}

// shortcut returns the command that a first word stands for, or nil.
func shortcut(root *kong.Node, word string) *kong.Node {
	switch word {
	case "--version":
		return subcommand(root, "version")
	case "status":
		return subcommand(subcommand(root, "cluster"), word)
	}
	return subcommand(subcommand(root, "kv"), word)
}

// flagLike matches what may be a flag, even a mistyped one. Other words that begin with a dash, such as -5, are values.
var flagLike = regexp.MustCompile(`^--?[A-Za-z]`)

const dashAdvice = "a key or a value that looks like a flag goes after --, as in 'driftless kv put -- KEY -x'"

// separateValues moves the arguments of a kv command behind "--", where kong takes none of them for a flag.
func separateValues(command *kong.Node, words []string) ([]string, error) {
	var flags, values []string
	for i := 0; i < len(words); i++ {
		switch word := words[i]; {
		case word == "--":
			values, i = append(values, words[i+1:]...), len(words)
		case !flagLike.MatchString(word):
			values = append(values, word)
		case slices.ContainsFunc(command.Flags, func(f *kong.Flag) bool { return "--"+f.Name == word && !f.IsBool() }):
			if i++; i == len(words) {
				return words, nil // kong reports the missing value
			}
			flags = append(flags, word, words[i])
		default:
			flags = append(flags, word)
		}
	}
	// Help exits with 0, which a script would take for success.
	help := func(flag string) bool { return strings.HasPrefix(flag, "-h") || strings.HasPrefix(flag, "--help") }
	if len(values) > 0 && slices.ContainsFunc(flags, help) {
		return nil, fmt.Errorf("nothing was done: %s; 'driftless help %s' prints help", dashAdvice, commandPath(command))
	}
	if len(values) == 0 {
		return flags, nil
	}
	return slices.Concat(flags, []string{"--"}, values), nil
}

// decodeText decodes a text of the command line, the environment or the settings file. Only paths and the items of lists
// are changed. Kong's own decoder goes through JSON, which replaces invalid UTF-8.
func decodeText(c *kong.DecodeContext, target reflect.Value) error {
	token, err := c.Scan.PopValue("string")
	if err != nil {
		return err
	}
	switch text := token.String(); {
	case isPath(c.Value):
		target.SetString(userfile.ExpandHome(text))
	case c.Value.Flag != nil && c.Value.IsCumulative():
		target.SetString(trimItem(text))
	default:
		target.SetString(text)
	}
	return nil
}

// isPath reports whether a flag or an argument names a file or a directory.
func isPath(value *kong.Value) bool {
	return slices.Contains([]string{"FILE", "DIR", "DIR|URL"}, value.Tag.PlaceHolder) ||
		value.Name == "file" || value.Name == "directory"
}

// trimItem removes the spaces around an item of a list. A blank item stays: an empty name among the operators would be
// that of every certificate without one.
func trimItem(item string) string { return cmp.Or(strings.TrimSpace(item), item) }

// splitList returns the items of a list with commas.
func splitList(list string) (items []string) {
	for item := range strings.SplitSeq(list, ",") {
		items = append(items, trimItem(item))
	}
	return items
}

var leadingZeros = regexp.MustCompile(`^([-+]?)0+([0-9])`)

// decimal makes kong read 010 as ten, and not as an octal number, for all types of the same kind as an integer type.
// It also drops spaces, which the IDs in a list of peers may have around them.
func decimal(integer reflect.Type) kong.Option {
	usual := kong.NewRegistry().RegisterDefaults().ForType(integer)
	return kong.KindMapper(integer.Kind(), kong.MapperFunc(func(c *kong.DecodeContext, target reflect.Value) error {
		token := c.Scan.Peek()
		if number := leadingZeros.ReplaceAllString(trimItem(token.String()), "$1$2"); number != token.String() {
			c.Scan.Pop()
			c.Scan.PushTyped(number, token.Type)
		}
		return usual.Decode(c, target)
	}))
}

// givenFlag returns a flag's value if it is on the command line, or nil.
func givenFlag(parsed *kong.Context, name string) any {
	for _, step := range parsed.Path {
		if step.Flag != nil && step.Flag.Name == name && !step.Resolved {
			return parsed.FlagValue(step.Flag)
		}
	}
	return nil
}

// readOnlyCommands change nothing in a cluster.
var readOnlyCommands = []string{"kv get", "kv list", "kv watch", "cluster status", "cluster backup"}

// refuseEmptyFlags refuses an empty flag, as an unset variable gives it, where the default in its place could cost data.
// Scripts for 0.6.0 may pass an empty context on purpose, so that gets a warning.
func refuseEmptyFlags(parsed *kong.Context, s streams) error {
	command := commandPath(parsed.Selected())
	if givenFlag(parsed, "context") == "" && !slices.Contains(readOnlyCommands, command) {
		if names, _ := contextList(); len(names) > 1 {
			fmt.Fprintf(s.err, "driftless: --context is empty, so the current one of %s is used\n", strings.Join(names, ", "))
		}
	}
	switch {
	case givenFlag(parsed, "dir") == "" && (command == "stop" || givenFlag(parsed, "reset") == true):
		return errors.New("--dir is empty: name a directory, or leave the flag out for the default cluster")
	case givenFlag(parsed, "backup") == "":
		return errors.New("--backup is empty: name a new file")
	case givenFlag(parsed, "cluster") == "":
		return errors.New("--cluster is empty: name the cluster that the revision belongs to, as 'driftless cluster status' prints it")
	}
	return nil
}
