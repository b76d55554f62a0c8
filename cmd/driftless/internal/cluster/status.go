package cluster

import (
	"context"
	"fmt"

	"github.com/alecthomas/kong"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/internal/clusterview"
	"github.com/driftless-raft/driftless/internal/operator"
	"github.com/driftless-raft/driftless/internal/wording"
)

type statusCommand struct {
	connect.Flags `embed:"" set:"timeout=Time to wait for every server; if omitted, 2s after the first answer"`
}

// Help returns the long description for `driftless cluster status --help`.
func (statusCommand) Help() string {
	return `It exits with 0 if there is a leader, even while a minority of the servers is silent, and with 1 if
there is none. To check all servers in a script, compare 'answer' with 'servers' in the output of --json.`
}

// Run prints the cluster's status.
func (c *statusCommand) Run(s cli.Streams, parsed *kong.Context) error {
	return c.WithClient(s, func(ctx context.Context, asked *client.Client, known *connect.Context) error {
		replies := clusterview.Poll(ctx, asked, known.Servers, cli.GivenFlag(parsed, "timeout") != nil)
		status, err := replies.Status()
		if err != nil {
			return err
		}
		doubt := operator.Target{Name: known.Name, Cluster: known.Cluster}.DoubtAbout(replies)
		if known.Cluster != 0 && status.Cluster == wording.ClusterName(0) {
			status.Warnings = append(status.Warnings, fmt.Sprintf("These were the addresses of cluster %s: check that the servers have their disks before you create another.", wording.ClusterName(known.Cluster)))
		} else if doubt != "" {
			status.Warnings = append(status.Warnings, "This may be the wrong cluster: "+doubt+".")
		}
		for _, warning := range known.CertificateWarnings() {
			status.Warnings = append(status.Warnings, "This client: "+warning+".")
		}
		if err := s.Print(c.JSON, status); err != nil {
			return err
		}
		if status.Leader == 0 || known.Cluster != 0 && doubt != "" { // another cluster's leader is none
			return cli.ExitError(cli.ExitFailed)
		}
		return nil
	})
}
