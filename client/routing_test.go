package client

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
)

func TestOnlyRequestsToAnUnreachableMemberAreForwarded(t *testing.T) {
	for name, c := range map[string]struct {
		running []string
		member  bool
		want    string
	}{
		"a reachable member":       {[]string{"a", "b", "c"}, true, "0s a transfer, 0s a backup"},
		"an unreachable member":    {[]string{"b", "c"}, true, "0s c transfer for a, 0s c backup for a"},
		"no other one is open":     {[]string{"b"}, true, ""},
		"a server, and not member": {[]string{"b", "c"}, false, ""},
	} {
		runInVirtualTime(t, name, func(t *testing.T, f *fakeCluster) {
			for _, address := range c.running {
				f.start(address)
			}
			client := f.clientWith(&Config{Servers: []string{"a", "b", "c"}, Cluster: 7})
			f.serverOf(client, "c").connect(f.ctx)
			if c.member {
				if connection, err := client.Member("a"); err != nil || connection != f.serverOf(client, "a") {
					t.Fatalf("got %v, %v", connection, err)
				}
			}
			service := api.NewClusterClient(f.serverOf(client, "a"))
			service.Transfer(f.ctx, &api.TransferRequest{})
			if stream, err := service.Backup(f.ctx, &api.BackupRequest{}); err == nil {
				stream.Recv()
			}
			for _, r := range f.expectRequests(c.want) {
				if r.cluster != "0000000000000007" {
					t.Errorf("%s names cluster %q", r.summary, r.cluster)
				}
			}
		})
	}
}

func TestARequestToOneServerIsNotForwardedAndNamesNoCluster(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("a")
		c := f.client("a")
		f.get(c)
		c.Member("down")
		for _, address := range []string{"down", "a"} {
			connection, err := c.At(address)
			if err != nil {
				t.Fatal(err)
			}
			api.NewClusterClient(connection).Status(f.ctx, &api.StatusRequest{})
		}
		if r := f.expectRequests("0s a get, 0s a status")[1]; r.cluster != "" {
			t.Errorf("it names cluster %q", r.cluster)
		}
	})
}

func TestAPipelineIsForwardedUntilItsServerCanBeReached(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("a")
		c := f.client("a")
		f.serverOf(c, "a").connect(f.ctx)
		c.Member("far")
		ask := func() {
			t.Helper()
			if _, err := f.serverOf(c, "far").roundTrip(f.ctx, "", getQuestion("key")); err != nil {
				t.Error(err)
			}
		}
		ask()
		f.start("far")
		time.Sleep(250 * time.Millisecond)
		ask()
		f.expectRequests("0s a get for far, 250ms far get")
	})
}
