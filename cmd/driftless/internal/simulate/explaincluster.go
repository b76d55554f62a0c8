package simulate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/recording"
)

// explainCluster downloads the recordings from the members of the context's cluster, and explains them. It needs no
// leader, and no temporary file.
func (e *explanation) explainCluster(s cli.Streams) error {
	c := e.command
	which := connect.Flags{Context: c.Context, Proxy: c.Proxy, Timeout: c.Timeout, Needs: connect.Needs{
		TimeoutPerStep: true, Endless: true, // The command reports delays itself.
	}}
	return which.WithSession(s, func(ctx context.Context, session *operator.Session) error {
		replies := operator.Poll(ctx, session.Client, session.Target.Servers, false)
		now, err := replies.Status()
		if err != nil {
			return err
		}
		if doubt := session.Target.DoubtAbout(replies); doubt != "" {
			return errors.New(doubt)
		}
		return which.Working(func() error { // Each download has a timeout of its own.
			var sources []*source
			for i := range now.Servers {
				if one, err := e.download(ctx, session.Client, &now.Servers[i], replies); err != nil {
					e.report.Missing = append(e.report.Missing, fmt.Sprintf("the recording of server %d: %v", now.Servers[i].ID, err))
				} else {
					sources = append(sources, one)
				}
			}
			if len(sources) == 0 {
				return fmt.Errorf("nothing could be read: %s", strings.Join(e.report.Missing, "; "))
			}
			e.name, e.recorders = "incidents", recordersOf(sources)
			e.recorders.history.Notes = nil // The report's own notes say more exactly which recordings are missing.
			e.explainIncidents()
			return ctx.Err()
		})
	})
}

func (e *explanation) download(
	ctx context.Context, c *client.Client, member *clusterview.Server, replies clusterview.Replies,
) (*source, error) {
	at := slices.IndexFunc(replies, func(r clusterview.Reply) bool { return r.Answer != nil && r.Answer == member.Answer })
	if at < 0 {
		return nil, errors.New(cmp.Or(member.Problem, "it does not answer"))
	}
	connection, err := c.At(replies[at].Address)
	if err != nil {
		return nil, err
	}
	ask := func(request *api.RecordingRequest) (files []recording.File) {
		if err == nil { // A server that has failed once is not waited for again.
			files, err = operator.Download(ctx, api.NewFlightRecorderClient(connection).Read, request, cmp.Or(max(e.command.Timeout, 0), time.Hour))
		}
		return files
	}
	seconds := min(max(0, time.Since(e.command.Since.Time).Seconds())+margin.Seconds(), math.MaxUint32)
	s := &source{folder: fmt.Sprint("server-", member.ID), summaries: ask(&api.RecordingRequest{Seconds: uint32(seconds)})}
	if len(s.summaries) == 0 {
		return nil, cmp.Or(err, errors.New("its flight recorder is off"))
	}
	s.read = func(number uint64) []byte {
		return append(ask(&api.RecordingRequest{Journals: []uint64{number}}), recording.File{})[0].Content
	}
	return s, nil
}
