package cli

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/driftless-raft/driftless/internal/userfile"
)

// Subcommand returns the child of node that has the given name or alias, or nil.
func Subcommand(node *kong.Node, name string) *kong.Node {
	for _, child := range node.Children {
		if child.Name == name || slices.Contains(child.Aliases, name) {
			return child
		}
	}
	return nil
}

// CommandPath returns the words of a command, such as "kv put". Kong's own paths include the aliases.
func CommandPath(node *kong.Node) string {
	if node.Parent == nil {
		return ""
	}
	return strings.TrimSpace(CommandPath(node.Parent) + " " + node.Name)
}

// decodeText decodes a string from the command line, the environment or the configuration file. It expands the home
// directory in paths, trims the items of lists, and leaves other strings unchanged. It replaces kong's own decoder,
// which goes through JSON and so alters invalid UTF-8.
func decodeText(c *kong.DecodeContext, target reflect.Value) error {
	token, err := c.Scan.PopValue("string")
	if err != nil {
		return err
	}
	switch text := token.String(); {
	case IsPath(c.Value):
		target.SetString(userfile.ExpandHome(text))
	case c.Value.Flag != nil && c.Value.IsCumulative():
		target.SetString(trimItem(text))
	default:
		target.SetString(text)
	}
	return nil
}

// IsPath reports whether a flag or an argument names a file or a directory.
func IsPath(value *kong.Value) bool {
	return slices.Contains([]string{"FILE", "DIR", "DIR|URL"}, value.Tag.PlaceHolder) ||
		value.Name == "file" || value.Name == "directory"
}

// trimItem removes the spaces around an item of a list. A blank item stays unchanged, because an empty name in the list
// of operators would match every certificate that has no name.
func trimItem(item string) string { return cmp.Or(strings.TrimSpace(item), item) }

// SplitList returns the items of a list with commas.
func SplitList(list string) (items []string) {
	for item := range strings.SplitSeq(list, ",") {
		items = append(items, trimItem(item))
	}
	return items
}

// GivenFlag returns a flag's value if it is on the command line, or nil.
func GivenFlag(parsed *kong.Context, name string) any {
	for _, step := range parsed.Path {
		if step.Flag != nil && step.Flag.Name == name && !step.Resolved {
			return parsed.FlagValue(step.Flag)
		}
	}
	return nil
}

// CommandNode returns the command with a path such as "cluster status".
func CommandNode(k *kong.Kong, path string) *kong.Node {
	node := k.Model.Node
	for name := range strings.FieldsSeq(path) {
		node = Subcommand(node, name)
	}
	return node
}

// NewParser returns a parser for commands. Where kong would exit, as after --help, it panics with an [ExitError].
func NewParser(commands any, s Streams, options ...kong.Option) (*kong.Kong, error) {
	return kong.New(commands, append(options,
		kong.Name("driftless"),
		kong.Writers(s.Out, s.Err),
		kong.Bind(s),
		// Commands whose timeout applies to each step override this help text.
		kong.Vars{"timeout": "How long to keep retrying, or 0 for no limit"},
		kong.KindMapper(reflect.String, kong.MapperFunc(decodeText)),
		kong.TypeMapper(reflect.TypeFor[time.Duration](), kong.MapperFunc(decodeDuration)),
		numbers[int](), numbers[int64](), numbers[uint32](), numbers[uint64](), numbers[float64](),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, NoExpandSubcommands: true}),
		kong.Exit(func(code int) { panic(ExitError(code)) }),
	)...)
}
