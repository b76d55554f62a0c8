package operator

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/ops/apistatus"
	"github.com/driftless-raft/driftless/internal/ops/formation"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
	"github.com/driftless-raft/driftless/internal/wording"
	"github.com/driftless-raft/driftless/service"
)

// A Joiner makes a server that has just started a member, without a command of an operator.
type Joiner struct {
	Service *service.Service
	Self    Server
	Through string // the client address of a member; empty: the server waits for an operator

	Learner bool // it joins without a vote
	Replace bool // it may replace the member that has its ID
	Wait    bool // it tries until it succeeds, for servers that a program such as Kubernetes starts

	TLS         func() *tls.Config // for connections to members, or nil
	Logger      *slog.Logger
	Environment environment.Environment
}

// answerTimeout is how long the cluster that a server is to join may take to answer, as for commands.
const answerTimeout = 10 * time.Second

const (
	joinRetryInterval = time.Second // between two attempts to join
	joinCheckTimeout  = 5 * time.Second
	joinTimeout       = 10 * time.Minute // a new member first gets a snapshot
)

// Run joins the cluster, unless the server is a member. Without an address to join through,
// an empty server logs how to create or join one.
func (j *Joiner) Run(ctx context.Context) error {
	status, err := j.Service.Server().Status(ctx)
	if err != nil {
		return err
	}
	switch at := j.Self.Address; {
	case j.Through == "" && status.Identity.Cluster == 0:
		j.Logger.Info("this server belongs to no cluster yet, and waits to be told",
			"to found one", "driftless cluster bootstrap 1="+at+" 2=… 3=…", "to join one", "driftless cluster add 4="+at,
			"to restore a backup instead", "driftless cluster restore FILE 1="+at+" 2=… 3=…", "if it has lost its disk", "driftless cluster replace ID="+at)
		return nil
	case j.Wait:
		return j.joinWithRetry(ctx)
	case j.Through == "" || status.Applied > 0: // The server waits for an operator, or is or was a member.
		return nil
	}
	checked := &api.JoinRequest{}
	if status.Identity.Cluster == 0 {
		asking, cancel := context.WithTimeout(ctx, answerTimeout)
		checked, err = j.checkJoin(asking)
		cancel()
		if err != nil {
			return err
		}
	}
	return j.join(ctx, &api.JoinRequest{Through: j.Through, Cluster: checked.GetCluster()})
}

// join makes the server a member, through the address and in the cluster of a request.
func (j *Joiner) join(ctx context.Context, wanted *api.JoinRequest) error {
	through := wanted.GetThrough()
	j.Logger.Info("joining", "through", through, "id", j.Self.ID)
	joined, err := j.Service.Cluster().Join(ctx, &api.JoinRequest{Through: through, Cluster: wanted.GetCluster(), Id: j.Self.ID, Learner: j.Learner})
	if err != nil {
		return fmt.Errorf("this server can't join through %s: %w", through, err)
	}
	j.Logger.Info("joined", "cluster", wording.ClusterName(joined.GetCluster()), "id", j.Self.ID)
	return nil
}

// connect opens a session with the cluster that the server is to join.
func (j *Joiner) connect() (*Session, error) {
	target := Target{Servers: []string{j.Through}, Proxy: clientconn.NoProxy, Environment: j.Environment}
	if j.TLS != nil {
		target.TLS = j.TLS()
	}
	return Open(target)
}

// checkJoin waits for the cluster, and refuses to replace a member unless --replace is set. It returns the request
// by which the server joins that cluster, and no other.
func (j *Joiner) checkJoin(ctx context.Context) (*api.JoinRequest, error) {
	asking, err := j.connect()
	if err != nil {
		return nil, err
	}
	defer asking.Close()
	if _, err := AwaitStatus(ctx, asking.Client, j.Through); err != nil {
		return nil, fmt.Errorf("the server at %s does not answer: %s", j.Through, MessageOf(err))
	}
	return asking.leaderToJoin(ctx, j.Self, j.Replace)
}

// joinWithRetry returns once the server is a member: it already was, an operator has bootstrapped it or had it replace
// a member, or it has joined under a free ID.
func (j *Joiner) joinWithRetry(ctx context.Context) error {
	list := hosting.ServerOf(j.Service.Server()).Problems()
	defer list.Clear(problems.NoJoin, "")
	for lastError := ""; ; {
		wanted, err := j.joinRequest(ctx)
		if err == nil && wanted.GetThrough() == "" {
			return nil
		}
		if err == nil {
			joining, cancel := context.WithTimeout(ctx, joinTimeout)
			err = j.join(joining, wanted)
			cancel()
		}
		if err == nil {
			return nil
		}
		if reason, _ := errorinfo.Reason(err); reason == protocol.BadMembers {
			list.Set(problems.NoJoin, "", err)
		} else {
			list.Clear(problems.NoJoin, "")
		}
		if ctx.Err() == nil && err.Error() != lastError {
			lastError = err.Error()
			j.Logger.Info("this server waits", "because", lastError,
				"if there never was a cluster", fmt.Sprintf("driftless cluster bootstrap … %d=%s …", j.Self.ID, j.Self.Address),
				"if it has lost its disk", fmt.Sprintf("driftless cluster replace %d=%s", j.Self.ID, j.Self.Address))
		}
		if !environment.Sleep(ctx, joinRetryInterval) {
			return nil
		}
	}
}

// joinRequest returns a request that names the leader to join through, or no leader if the server is already a member.
// An error names the obstacle.
func (j *Joiner) joinRequest(ctx context.Context) (*api.JoinRequest, error) {
	ctx, cancel := context.WithTimeout(ctx, joinCheckTimeout)
	defer cancel()
	own, err := j.Service.Server().Status(ctx)
	switch {
	case err != nil:
		return nil, err
	case own.Identity.Cluster == 0:
		return j.checkJoin(ctx)
	case own.Leader.ID != 0: // the leader contacts only members
		return &api.JoinRequest{}, nil
	}
	asking, err := j.connect()
	if err != nil {
		return nil, err
	}
	defer asking.Close()
	cluster, err := AwaitStatus(ctx, asking.Client, j.Through)
	if err != nil {
		return nil, fmt.Errorf("the server at %s does not answer: %s", j.Through, MessageOf(err))
	}
	intent := formation.Rejoin{Own: apistatus.Of(&own), Replace: j.Replace}
	return joinOf(formation.Next(intent, formation.Observations{Cluster: cluster}))
}
