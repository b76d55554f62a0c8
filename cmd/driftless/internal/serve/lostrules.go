package serve

import (
	"context"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/certificates"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/problems"
)

// rememberRules marks the directory of a server that has access rules. Servers compare their rules with each other,
// which shows nothing if all of them lose the setting, as they do when they share a configuration file.
func (s *Settings) rememberRules(directory *datadir.Directory) {
	if _, err := directory.Stat(datadir.HadRules); err != nil && s.Access != "" {
		// The server itself reports a failing disk, and the next start tries again.
		_ = directory.Write(datadir.HadRules, nil)
	}
}

// reportLostRules lists a notice for as long as a server without access rules has the mark from rememberRules in its
// directory. It returns when the mark is gone or the context ends.
func (s *Settings) reportLostRules(ctx context.Context, directory *datadir.Directory, list *problems.List) {
	for s.Access == "" {
		if _, err := directory.Stat(datadir.HadRules); err != nil {
			list.Clear(problems.LostRules, "")
			return
		}
		list.Set(problems.LostRules, "")
		if !environment.Sleep(ctx, certificates.CheckInterval) {
			return
		}
	}
}
