package client_test

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/servicetest"
)

// withWrongAddress starts two clusters. The servers of the first one are misconfigured, and advertise the client address
// of the second one's leader.
func withWrongAddress(t *testing.T) (first, second *cluster) {
	t.Helper()
	second = startCluster(t, 0)
	second.Replace(8) // otherwise both would have the same number
	wrong := second.Services[second.Leader()].Address()
	first = &cluster{Cluster: servicetest.StartCluster(t, nil, func(_ raft.ID, config *service.Config) { config.Server.ClientAddress = wrong })}
	first.Until("followers know the leader's advertised address", func() bool {
		status, err := first.Services[first.Follower()].Server().Status(t.Context())
		return err == nil && !slices.ContainsFunc(status.Members, func(m server.MemberStatus) bool { return m.ClientAddress != wrong })
	})
	return first, second
}

func TestAForwardedPutDoesNotReachAnotherCluster(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	first, second := withWrongAddress(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, "http://"+first.Services[first.Follower()].Address()+"/v1/keys/key", strings.NewReader("value"))
	if err != nil {
		t.Fatal(err)
	}
	if response, err := http.DefaultClient.Do(request); err == nil {
		_ = response.Body.Close()
		t.Errorf("a put that never reached its leader is answered with %s", response.Status)
	}
	if second.has("key", "value") {
		t.Error("another cluster has the key")
	}
}

func TestAnOperatorsRequestDoesNotReachAnotherCluster(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	first, second := withWrongAddress(t)
	operator := newClient(t, &client.Config{Servers: []string{first.Services[first.Follower()].Address()}})
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	follower := second.Follower()
	err := operator.Cluster(ctx, func(leader api.ClusterClient) error {
		_, err := leader.Remove(ctx, &api.RemoveRequest{Id: uint32(follower)})
		return err
	})
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a server was removed without the leader: %v", err)
	}
	status, err := second.Services[second.Leader()].Server().Status(t.Context())
	if err != nil || len(status.Members) != 3 {
		t.Errorf("the other cluster has %d members left, %v", len(status.Members), err)
	}
}

func TestAWatchFromNowDoesNotFollowAnotherCluster(t *testing.T) {
	t.Parallel()
	other := startCluster(t, 0)
	pinned := newClient(t, &client.Config{Servers: []string{other.Services[other.Leader()].Address()}, Cluster: 8})
	ctx, cancel := context.WithTimeout(t.Context(), servicetest.Timeout)
	defer cancel()
	for event, err := range pinned.Watch(ctx, "", client.Now) {
		if reasonOf(err) != "WRONG_CLUSTER" {
			t.Errorf("got %v, %v", event, err)
		}
		break
	}
}
