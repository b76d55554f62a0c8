package main

import (
	"bufio"
	"fmt"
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
	return `Load it when the shell starts:

  bash:  source <(driftless completion bash)                   in ~/.bashrc
  zsh:   source <(driftless completion zsh)                    in ~/.zshrc, after compinit
  fish:  driftless completion fish | source                    in ~/.config/fish/config.fish`
}

// The scripts call the program, so that completions always match its commands.
var completionScripts = map[string]string{
	"bash": `_driftless() {
	local IFS=$'\n'
	COMPREPLY=($("${COMP_WORDS[0]}" complete -- "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null))
}
complete -o default -F _driftless driftless
`,
	"zsh": `_driftless() {
	local -a offered
	offered=("${(@f)$("${words[1]}" complete -- "${(@)words[2,CURRENT]}" 2>/dev/null)}")
	if [[ -n "$offered" ]]; then compadd -a offered; else _files; fi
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

// completeCommand is what the shells call.
type completeCommand struct {
	Words []string `arg:"" optional:"" help:"The command line so far; the last word is the one to complete."`
}

// Run prints the completions of the last word, one per line.
func (c *completeCommand) Run(s cli.Streams, k *kong.Kong) error {
	if len(c.Words) == 0 {
		return nil
	}
	last := len(c.Words) - 1
	out := bufio.NewWriter(s.Out)
	for _, one := range completions(k.Model.Node, c.Words[:last]) {
		if strings.HasPrefix(one, c.Words[last]) && strings.HasPrefix(one, "-") == strings.HasPrefix(c.Words[last], "-") {
			fmt.Fprintln(out, one)
		}
	}
	return cli.Flush(out)
}

// completions returns what can follow the words so far: commands and flags, or the names of contexts.
func completions(node *kong.Node, words []string) []string {
	for _, word := range words {
		if next := cli.Subcommand(node, word); next != nil {
			node = next
		}
	}
	var offered []string
	if slices.Contains([]string{"context use", "context remove"}, cli.CommandPath(node)) || len(words) > 0 && words[len(words)-1] == "--context" {
		offered, _ = connect.ContextList() // after an error none is offered
	}
	for _, child := range node.Children {
		if !child.Hidden {
			offered = append(offered, child.Name)
		}
	}
	for _, flags := range node.AllFlags(true) {
		for _, flag := range flags {
			offered = append(offered, "--"+flag.Name)
		}
	}
	return offered
}
