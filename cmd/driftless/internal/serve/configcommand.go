package serve

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/certificates"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/ops/backups"
)

// ConfigCommand is `driftless config`.
type ConfigCommand struct {
	Check   configCheck   `cmd:"" help:"Validate a configuration file without starting a server."`
	Example configExample `cmd:"" help:"Print an example configuration file with all settings."`
}

type configCheck struct {
	File     settingsFile `arg:"" placeholder:"FILE" help:"Configuration file (YAML)."`
	JSON     bool         `help:"Print one JSON object instead of text."`
	Strict   bool         `help:"Treat warnings as errors (exit code 2), except for those marked as notes."`
	Settings `embed:""`
}

// Validate is called by kong.
func (c *configCheck) Validate() error { return c.validate() }

// Run checks what can be checked without starting a server.
func (c *configCheck) Run(s cli.Streams) error {
	if _, err := c.configuration(slog.New(slog.DiscardHandler)); err != nil {
		return s.Fail(cli.ExitUsage, err)
	}
	// A problem with connections between servers is only a warning, since this server may be its cluster's only member.
	if err := c.certificates.Check(time.Now(), certificates.Unusable); err != nil {
		return s.Fail(cli.ExitUsage, err)
	}
	found := c.review(false)
	mistakes, doubts := c.certificates.MistakesAndDoubts()
	warnings := slices.Concat(mistakes, found.mistakes)
	if _, err := os.Stat(c.BackupTo); c.BackupTo != "" && !backups.IsURL(c.BackupTo) && err != nil {
		warnings = append(warnings, fmt.Sprintf("backup-to: every backup would fail: %v; create or mount the directory", err))
	}
	doubts = append(doubts, found.doubts...)
	for _, warning := range warnings {
		fmt.Fprintln(s.Err, "driftless: "+warning)
	}
	for _, doubt := range doubts {
		fmt.Fprintln(s.Err, "driftless: "+doubt+" (only a note, which --strict passes)")
	}
	if c.Strict && len(warnings) > 0 {
		return cli.ExitError(cli.ExitUsage)
	}
	return s.Print(c.JSON, &configCheckResult{string(c.File), append(warnings, doubts...)})
}

// A configCheckResult is the output of `config check` for a valid file. Errors go to standard error.
type configCheckResult struct {
	File     string   `json:"file"`               // the valid configuration file
	Warnings []string `json:"warnings,omitempty"` // what needs attention
}

// WriteText writes the result for people.
func (g *configCheckResult) WriteText(out io.Writer) {
	fmt.Fprintf(out, "%s: the settings are valid\n", g.File)
}

type configExample struct{}

// Run prints a file that lists all settings.
func (configExample) Run(s cli.Streams, k *kong.Kong) error {
	out := bufio.NewWriter(s.Out)
	fmt.Fprint(out, "# Settings of a server: driftless serve --config FILE\n"+
		"# Each is also a flag, and a variable: election-timeout, --election-timeout, DRIFTLESS_ELECTION_TIMEOUT.\n"+
		"# Flags have precedence over variables, and those over this file.\n")
	group := ""
	for _, flag := range cli.CommandNode(k, "serve").Flags {
		if !IsSetting(flag) {
			continue
		}
		if flag.Group.Title != group {
			group = flag.Group.Title
			fmt.Fprintf(out, "\n## %s\n", group)
		}
		fmt.Fprintln(out)
		for line := range strings.Lines(wrap(flag.Help, 88)) {
			fmt.Fprintf(out, "# %s\n", strings.TrimSpace(line))
		}
		writeField(out, flag)
	}
	return cli.Flush(out)
}

// writeField writes a setting's default, or a placeholder in a comment.
func writeField(out io.Writer, flag *kong.Flag) {
	switch {
	case flag.HasDefault:
		fmt.Fprintf(out, "%s: %s\n", flag.Name, flag.Default)
	case flag.IsBool():
		fmt.Fprintf(out, "%s: false\n", flag.Name)
	case flag.IsMap():
		fmt.Fprintf(out, "#%s:\n#  1: HOST:PORT\n#  2: HOST:PORT\n", flag.Name)
	default:
		fmt.Fprintf(out, "#%s: %s\n", flag.Name, flag.PlaceHolder)
	}
}

// wrap breaks a text into lines of at most width characters.
func wrap(text string, width int) string {
	var wrapped strings.Builder
	column := 0
	for word := range strings.FieldsSeq(text) {
		switch {
		case column == 0:
		case column+1+len(word) > width:
			wrapped.WriteByte('\n')
			column = 0
		default:
			wrapped.WriteByte(' ')
			column++
		}
		wrapped.WriteString(word)
		column += len(word)
	}
	return wrapped.String()
}
