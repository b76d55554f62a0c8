package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/alecthomas/kong"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/wording"
)

type statusCommand struct {
	Strict        bool `help:"Exit with code 1 if there is any warning, such as a server that does not answer or is far behind."`
	connect.Flags `embed:"" set:"timeout=Time to wait for all servers; without this flag, the wait also ends 2s after the first response"`
}

// Help returns the long description for `driftless cluster status --help`.
func (statusCommand) Help() string {
	return `The exit code is 0 if the cluster can write, even when a minority of servers is unreachable. It is 1 if there is
no leader, or if no majority can store writes. To check every server from a script, add --strict.`
}

// Run prints the cluster's status.
func (c *statusCommand) Run(s cli.Streams, parsed *kong.Context) error {
	return c.WithClient(s, func(ctx context.Context, asked *client.Client, known *connect.Context) error {
		replies := operator.Poll(ctx, asked, known.Servers, cli.GivenFlag(parsed, "timeout") != nil)
		target := operator.Target{Name: known.Name, Cluster: known.Cluster}
		status, err := target.StatusIn(replies)
		if err != nil {
			return err
		}
		for _, warning := range known.CertificateWarnings() {
			status.Warnings = append(status.Warnings, "This client: "+warning+".")
		}
		if err := s.Print(c.JSON, statusResult{status}); err != nil {
			return err
		}
		// The leader of a different cluster does not count as a leader.
		if !status.CanWrite() || c.Strict && len(status.Warnings) > 0 || known.Cluster != 0 && target.DoubtAbout(replies) != "" {
			return cli.ExitError(cli.ExitFailed)
		}
		return nil
	})
}

const noClusterAdvice = `The servers that answer have no cluster yet. Name the empty servers as ID=HOST:PORT in one of these commands:
  driftless cluster bootstrap      creates an empty cluster
  driftless cluster restore FILE   creates one from a backup; do not bootstrap first
  driftless cluster recover DIR    creates one from the directory of a lost cluster's server
  driftless cluster add            adds a server to an existing cluster
  driftless cluster replace        brings a member back that has lost its disk
The last two need the context of the existing cluster.`

// A statusResult is the output of `cluster status`.
type statusResult struct{ *clusterview.Status }

// WriteText implements [cli.Result].
func (c statusResult) WriteText(out io.Writer) {
	if c.Cluster == wording.ClusterName(0) {
		fmt.Fprintln(out, strings.Join(append(c.paragraphs(), noClusterAdvice), "\n"))
		return
	}
	leads := "no leader"
	if c.Leader != 0 {
		leads = fmt.Sprintf("server %d leads in term %d", c.Leader, c.Term)
	}
	if len(c.Servers) == 0 {
		fmt.Fprintf(out, "cluster %s: no member answers\n\n%s\n", c.Cluster, strings.Join(c.paragraphs(), "\n"))
		return
	}
	fmt.Fprintf(out, "cluster %s: %s, %d of %s %s\n%s", c.Cluster, leads, c.Answering,
		wording.Plural(len(c.Servers), "server"), wording.Agree(len(c.Servers), "answers", "answer"), c.figures())
	fmt.Fprintf(out, "\n%s", c.Rules())
	if c.LastBackup != "" {
		fmt.Fprintf(out, "\nlast good backup: %s, %v ago", c.LastBackup, time.Since(c.LastBackupAt).Round(time.Second))
	}
	if c.Unapplied > 0 {
		fmt.Fprintf(out, "\n%s", clusterview.UnappliedWarning(c.Unapplied))
	}
	fmt.Fprint(out, "\n\n")
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "  id\trole\tclients\tapplied\tversion\tup\n")
	for i := range c.Servers {
		s := &c.Servers[i]
		role := s.Role
		if s.Part != "voter" {
			role = strings.TrimSpace(s.Part + " " + role)
		}
		if s.Problem != "" {
			role = "no answer"
			if s.State == clusterview.Refusing || s.State == clusterview.CutOff {
				role = "refuses"
			}
			// The row needs every cell, because tabwriter aligns a column only across adjacent rows that have it.
			fmt.Fprintf(table, "  %d\t%s\t%s\t-\t-\t%s\n", s.ID, role, s.ClientAddress, briefProblem(s.Problem))
			continue
		}
		fmt.Fprintf(table, "  %d\t%s\t%s\t%d of %d\t%s, feature level %d\t%s\n",
			s.ID, role, s.ClientAddress, s.Applied, s.Last, s.Version, s.NewestRelease, uptimeOf(s))
	}
	_ = table.Flush() // A write error stays in out, whose own flush reports it.
	if level, _ := c.Health(); level != clusterview.Failing && !c.Outdated && c.Settled && c.FailureTolerance() != "" {
		fmt.Fprintf(out, "\n%s\n", c.FailureTolerance())
	}
	if len(c.Warnings) > 0 {
		fmt.Fprintf(out, "\n%s\n", strings.Join(c.paragraphs(), "\n"))
	}
	for _, notice := range c.Notices {
		fmt.Fprintf(out, "\nNote. %s\n", notice.Line())
	}
	if c.NextStep != "" {
		fmt.Fprintf(out, "\n%s\n", c.NextStep)
	}
}

// paragraphs returns the warnings, formatted for a terminal. The warnings about the client itself follow the findings
// about the cluster.
func (c statusResult) paragraphs() []string {
	all := slices.Clone(c.Warnings)
	for i, f := range c.Findings {
		all[i] = f.Paragraph()
	}
	return all
}

// figures describes the cluster's data. It gives no numbers if they may be outdated, because a server that has just
// started knows only what its last snapshot contains.
func (c statusResult) figures() string {
	if c.Outdated {
		return "the data and the feature level are unknown until a leader confirms them"
	}
	text := fmt.Sprintf("%s at revision %d", wording.Plural(c.Items, "key"), c.Revision)
	if c.Program {
		text = fmt.Sprintf("a custom state machine, version %d", max(1, c.MachineVersion))
	}
	if c.QuotaBytes > 0 {
		text += fmt.Sprintf(", %.1f of %.1f MiB", float64(c.StoredBytes)/(1<<20), float64(c.QuotaBytes)/(1<<20))
	}
	text += fmt.Sprintf("; feature level %d", c.Release)
	if !c.Settled {
		text += "; a membership change is in progress"
	}
	return text
}

func uptimeOf(s *clusterview.Server) string {
	const day = 24 * time.Hour
	up := time.Duration(s.UptimeMs) * time.Millisecond
	text := up.Truncate(time.Second).String()
	if up == 0 {
		text = "unknown"
	} else if up >= day {
		text = wording.Plural(uint64(up/day), "day")
	}
	if s.Restarts > 0 {
		text += ", " + wording.Plural(uint64(s.Restarts), "recent restart")
	}
	return text
}

// briefProblem reduces the error for a failed connection to its cause, such as "connection refused".
func briefProblem(problem string) string {
	if _, cause, is := strings.Cut(problem, ": connect: "); is {
		return strings.TrimSuffix(cause, `"`) // A server that has forwarded the request quotes it.
	}
	return problem
}
