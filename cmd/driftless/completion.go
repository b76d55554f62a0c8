package main

import (
	"bufio"
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
)

// completionCommand is `driftless completion`.
type completionCommand struct {
	Shell string `arg:"" enum:"bash,zsh,fish" help:"Shell: bash, zsh or fish."`
}

// Help returns the long description for `driftless completion --help`.
func (completionCommand) Help() string {
	return `The script completes commands, flags and contexts. It also queries the cluster for keys and member IDs,
but skips keys that would need quoting. Load the script when your shell starts:

  bash:  source <(driftless completion bash)                   in ~/.bashrc
  zsh:   source <(driftless completion zsh)                    in ~/.zshrc, after compinit
  fish:  driftless completion fish | source                    in ~/.config/fish/config.fish`
}

// completionScripts holds the script for each shell. The scripts call the binary, so that completions always match its
// commands.
var completionScripts = map[string]string{
	"bash": `_driftless() {
	local IFS=$'\n'
	COMPREPLY=($("${COMP_WORDS[0]}" complete -- "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null))
	if [[ ${COMPREPLY[0]-} == *[/=] ]]; then compopt -o nospace 2>/dev/null; fi
}
complete -o default -F _driftless driftless
`,
	"zsh": `_driftless() {
	local -a offered
	offered=("${(@f)$("${words[1]}" complete -- "${(@)words[2,CURRENT]}" 2>/dev/null)}")
	if [[ -z "$offered" ]]; then _files
	elif [[ "${offered[1]}" == *[/=] ]]; then compadd -S '' -a offered
	else compadd -a offered; fi
}
compdef _driftless driftless
`,
	"fish": `complete -c driftless -a '(driftless complete -- (commandline -opc)[2..] (commandline -ct) 2>/dev/null)'
`,
}

// Run prints a shell's completion script.
func (c *completionCommand) Run(s cli.Streams) error {
	_, err := fmt.Fprint(s.Out, completionScripts[c.Shell])
	return err
}

// completeCommand is `driftless complete`, which the completion scripts call.
type completeCommand struct {
	Words []string `arg:"" optional:"" allowempty:"" help:"The command line so far; the last word is the one to complete."`
}

// Run prints the completions of the last word, one per line.
func (c *completeCommand) Run(s cli.Streams, k *kong.Kong) error {
	if len(c.Words) == 0 {
		return nil
	}
	last := len(c.Words) - 1
	line, begun := readTypedLine(k.Model.Node, c.Words[:last]), c.Words[last]
	out := bufio.NewWriter(s.Out)
	for _, one := range line.completions(begun) {
		if strings.HasPrefix(one, begun) && strings.HasPrefix(one, "-") == strings.HasPrefix(begun, "-") {
			fmt.Fprintln(out, one)
		}
	}
	return cli.Flush(out)
}

// A typedLine is a command line up to the word that is being completed.
type typedLine struct {
	command   *kong.Node
	arguments int               // arguments counts the positional arguments so far.
	flags     map[string]string // flags holds the flags' values so far, by names such as --context.
	openFlag  string            // openFlag is the flag whose value comes next, if any.
}

func readTypedLine(root *kong.Node, words []string) *typedLine {
	line := &typedLine{command: root, flags: map[string]string{}}
	for _, word := range words {
		next := cli.Subcommand(line.command, word)
		if next == nil && line.command == root {
			next = shortcut(root, word)
		}
		switch {
		case line.openFlag != "" && word == "=": // Bash makes three words of --context=prod.
		case line.openFlag != "":
			line.flags[line.openFlag], line.openFlag = word, ""
		case next != nil:
			line.command, line.arguments = next, 0
		case takesValue(line.command, word):
			line.openFlag = word
		case strings.HasPrefix(word, "-"):
			name, value, _ := strings.Cut(word, "=")
			line.flags[name] = value
		default:
			line.arguments++
		}
	}
	return line
}

// completions returns the candidates for the next word. They include every word that starts with begun, and may include
// others, which the caller filters out.
func (l *typedLine) completions(begun string) (offered []string) {
	if strings.HasPrefix(begun, "-") {
		for _, flag := range slices.Concat(l.command.AllFlags(true)...) {
			offered = append(offered, "--"+flag.Name)
		}
		return offered
	}
	if len(l.command.Children) == 0 {
		return l.values(begun)
	}
	commands := l.command.Children
	if root := l.command; root.Parent == nil {
		commands = slices.Concat(commands, cli.Subcommand(root, "kv").Children, []*kong.Node{shortcut(root, "status")})
	}
	for _, command := range commands {
		if !command.Hidden {
			offered = append(offered, command.Name)
		}
	}
	return offered
}

// values returns what the next argument, or the value of the open flag, can be.
func (l *typedLine) values(begun string) []string {
	name := strings.TrimPrefix(l.openFlag, "--")
	if name == "" && l.arguments < len(l.command.Positional) {
		name = l.command.Positional[l.arguments].Name
	}
	cluster := &connect.Flags{
		Context: cmp.Or(l.flags["--context"], os.Getenv("DRIFTLESS_CONTEXT")),
		Proxy:   cmp.Or(l.flags["--proxy"], os.Getenv("DRIFTLESS_PROXY")),
	}
	switch path := cli.CommandPath(l.command); {
	case name == "context", path == "context use", path == "context remove":
		names, _ := connect.ContextList() // After an error, no context is offered.
		return names
	case strings.HasPrefix(path, "kv ") && (name == "key" || name == "prefix"), path == "lock" && name == "name":
		return cluster.CompleteKeys(begun)
	case strings.HasPrefix(path, "cluster ") && (name == "id" || name == "to" || name == "above"):
		return cluster.CompleteMembers("")
	case path == "cluster replace" && name == "server":
		return cluster.CompleteMembers("=")
	}
	return nil
}
