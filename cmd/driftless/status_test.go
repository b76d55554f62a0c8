package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
	"github.com/driftless-raft/driftless/internal/harness/scripted"
	"github.com/driftless-raft/driftless/internal/harness/slow"
)

// awaitStatusText waits until `cluster status` prints all of some texts.
func (u *user) awaitStatusText(texts ...string) {
	u.Helper()
	out := ""
	defer func() {
		if u.Failed() {
			u.Logf("cluster status: %s", out)
		}
	}()
	u.until(fmt.Sprintf("the status has %q", texts), func() bool {
		_, out, _ = u.run("cluster status")
		for _, text := range texts {
			if !strings.Contains(out, text) {
				return false
			}
		}
		return true
	})
}

func TestTheStatusThroughARemovedServerSaysSo(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	places, _ := u.servers(1, 3)
	u.mustRun("context add third " + address(places[2]))
	u.mustRun("cluster bootstrap " + strings.Join(places, " "))
	u.awaitVoters(3)
	u.mustRun("context add first " + address(places[0]))
	u.mustRun("cluster remove 3")
	u.mustRun("context use third")
	u.awaitStatusText("Server 3 at "+address(places[2])+" was removed", "leads in term", "2 of 2 servers answer")
}

func TestTheStatusWarnsOfTheQuotaAndOfCertificates(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u, directory := newUser(t), clitest.NewCertificates(t)
	u.serve("--config", u.tlsSettings(directory, 1), "--quota-bytes", "10000")
	u.useTLS(directory, 1)
	u.mustRun("kv put a " + strings.Repeat("x", 7000))
	if now := u.status(); len(now.Warnings) > 0 || now.QuotaBytes != 10000 || now.StoredBytes < 7000 {
		t.Errorf("below 80%%: %+v", now)
	}
	u.expect("cluster status --strict", cli.ExitOK, "server 1 leads")
	u.mustRun("kv put b " + strings.Repeat("x", 1000))
	clitest.Reissue(t, directory, "peer", 10*time.Minute) // it was valid for an hour before
	if code, _, said := command(t, "certificates --client admin --valid-for 10m --dir "+directory); code != cli.ExitOK {
		t.Fatal(said)
	}
	u.awaitStatusText("% of its quota", "Server 1: the certificate", "peer.pem expires at", "client.pem expires at")
	u.expect("cluster status", cli.ExitOK, "% of its quota")
	u.expect("cluster status --strict", cli.ExitFailed, "% of its quota")
}

func TestTheStatusNamesTheWayOutOfFailures(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	places, ends := u.servers(1, 3)
	u.mustRun("context add first " + address(places[0]))
	u.mustRun("cluster bootstrap " + strings.Join(places, " "))
	u.awaitVoters(3)
	ends[1]()
	u.awaitStatusText(address(places[1])+"  -  ", "  connection refused\n", "driftless cluster replace 2=HOST:PORT")
	u.mustRun("cluster status") // a silent minority is no failure
	ends[2]()
	u.awaitStatusText("no leader", "driftless cluster recover --help")
	if _, out, _ := u.run("cluster status"); strings.Contains(out, "cluster replace") {
		t.Errorf("a replacement needs a majority: %s", out)
	}
}

func TestAContextWithoutCertificatesGetsAdviceOnTLS(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u, directory := newUser(t), clitest.NewCertificates(t)
	u.serve("--config", u.tlsSettings(directory, 1))
	u.useTLS(directory, 1)
	u.mustRun("context add plain " + addressOf(u.port+101))
	for _, line := range []string{"cluster status", "kv get a"} {
		u.until(line+" names the flags", func() bool {
			_, _, said := u.run(line + " --context plain --timeout 1s")
			return strings.Contains(said, "--ca and --certificate")
		})
	}
}

func TestTheStatusFailsIfNoMajorityCanStoreWrites(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	for stalled, want := range []int{cli.ExitOK, cli.ExitOK, cli.ExitFailed} {
		var members []*api.Member
		servers := []*scripted.Fixed{{}, {}, {}}
		for i, one := range servers {
			members = append(members, &api.Member{
				Id: uint32(i + 1), Part: api.Member_VOTER, ClientAddress: scripted.Serve(t, one), Stalled: i >= len(servers)-stalled,
			})
		}
		for i, role := range []string{"leader", "follower", "follower"} {
			servers[i].Answer.Store(&api.StatusResponse{Cluster: 9, Id: uint32(i + 1), Role: role, Leader: 1, Members: members})
		}
		u.mustRun("context add prod " + members[0].GetClientAddress())
		u.expect("cluster status", want, "server 1 leads")
	}
}
