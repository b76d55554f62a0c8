package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
)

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
		next := cli.Subcommand(node, words[0])
		if next == nil && node == root {
			next = shortcut(root, words[0])
		}
		if next == nil {
			break
		}
		node, path = next, strings.Fields(cli.CommandPath(next))
	}
	switch {
	case help:
		return slices.Concat(path, words, []string{"--help"}), nil
	case len(path) == 2 && path[0] == "kv":
		words, err := separateValues(node, words)
		return append(path, words...), err
	case slices.Equal(path, []string{"lock"}):
		return append(path, words...), refuseHelpAfterCommand(node, words)
	}
	return append(path, words...), nil
}

// shortcut returns the command that a first word stands for, or nil.
func shortcut(root *kong.Node, word string) *kong.Node {
	switch word {
	case "--version":
		return cli.Subcommand(root, "version")
	case "status":
		return cli.Subcommand(cli.Subcommand(root, "cluster"), word)
	}
	return cli.Subcommand(cli.Subcommand(root, "kv"), word)
}

// flagLike matches what may be a flag, even a mistyped one. Other words that begin with a dash, such as -5, are values.
var flagLike = regexp.MustCompile(`^--?[A-Za-z]`)

const dashAdvice = "if you meant it as a key or a value, put it after --, as in 'driftless kv put -- KEY -x'"

// separateValues moves the arguments of a kv command behind "--", so that kong does not parse any of them as a flag.
func separateValues(command *kong.Node, words []string) ([]string, error) {
	var flags, values []string
	for i := 0; i < len(words); i++ {
		switch word := words[i]; {
		case word == "--":
			values, i = append(values, words[i+1:]...), len(words)
		case !flagLike.MatchString(word):
			values = append(values, word)
		case takesValue(command, word):
			i++
			if i == len(words) {
				return words, nil // kong reports the missing value
			}
			flags = append(flags, word, words[i])
		default:
			flags = append(flags, word)
		}
	}
	if len(values) > 0 && slices.ContainsFunc(flags, isHelpFlag) {
		return nil, fmt.Errorf("nothing was done, because an argument is the help flag: %s; 'driftless help %s' prints help",
			dashAdvice, cli.CommandPath(command))
	}
	if len(values) == 0 {
		return flags, nil
	}
	return slices.Concat(flags, []string{"--"}, values), nil
}

// isHelpFlag reports whether kong prints help for a word. Printing help exits with 0, which a script would mistake for the
// success of its command.
func isHelpFlag(word string) bool {
	return strings.HasPrefix(word, "-h") || strings.HasPrefix(word, "--help")
}

// refuseHelpAfterCommand rejects a line such as 'lock NAME df -h', whose help flag is meant for the locked command.
func refuseHelpAfterCommand(lock *kong.Node, words []string) error {
	const nameAndCommand = 2
	values := 0
	for i := 0; i < len(words) && words[i] != "--"; i++ {
		switch word := words[i]; {
		case !flagLike.MatchString(word):
			values++
		case takesValue(lock, word):
			i++
		case isHelpFlag(word) && values >= nameAndCommand:
			return fmt.Errorf("nothing was run, because %s would apply to the lock, and not to the command: %s", word, lockAdvice)
		}
	}
	return nil
}

// takesValue reports whether word is one of the command's flags, and takes the next word as its value.
func takesValue(command *kong.Node, word string) bool {
	return slices.ContainsFunc(command.Flags, func(f *kong.Flag) bool { return "--"+f.Name == word && !f.IsBool() })
}

// readOnlyCommands change nothing in a cluster.
var readOnlyCommands = []string{"kv get", "kv list", "kv watch", "cluster status", "cluster backup"}

// refuseEmptyFlags rejects a flag with an empty value, as an unset shell variable produces, where falling back to the
// default could lose data. Scripts for 0.6.0 may pass an empty --context on purpose, so that flag only gets a warning.
func refuseEmptyFlags(parsed *kong.Context, s cli.Streams) error {
	command := cli.CommandPath(parsed.Selected())
	if cli.GivenFlag(parsed, "context") == "" && !slices.Contains(readOnlyCommands, command) {
		if names, _ := connect.ContextList(); len(names) > 1 {
			fmt.Fprintf(s.Err, "driftless: --context is empty, so the current context is used (the contexts are %s)\n", strings.Join(names, ", "))
		}
	}
	switch {
	case cli.GivenFlag(parsed, "dir") == "" && (command == "stop" || cli.GivenFlag(parsed, "reset") == true):
		return errors.New("--dir is empty: name a directory, or leave the flag out for the default cluster")
	case cli.GivenFlag(parsed, "backup") == "":
		return errors.New("--backup is empty: name a new file")
	case cli.GivenFlag(parsed, "cluster") == "":
		return errors.New("--cluster is empty: name the cluster that the revision belongs to, as 'driftless cluster status' prints it")
	}
	return nil
}

// warnOfSurprises warns of a command line that probably does not mean what it seems to say. Released scripts may rely
// on its actual meaning, so the command runs all the same.
func warnOfSurprises(parsed *kong.Context, s cli.Streams) {
	switch cli.CommandPath(parsed.Selected()) {
	case "lock":
		isAfterCommand := false
		for _, step := range parsed.Path {
			isAfterCommand = isAfterCommand || (step.Positional != nil && step.Positional.Name == "command")
			if isAfterCommand && step.Flag != nil && !step.Resolved {
				fmt.Fprintf(s.Err, "driftless: --%s applies to the lock, and is not passed to the command: %s\n",
					step.Flag.Name, lockAdvice)
			}
		}
	case "up":
		if cli.GivenFlag(parsed, "nodes") == 0 {
			fmt.Fprintln(s.Err, "driftless: --nodes 0 is ignored, so a new cluster gets the default number of nodes")
		}
	}
}

const lockAdvice = "put the lock's flags first and -- before the command, as in 'driftless lock NAME --ttl 30s -- ls -l'"
