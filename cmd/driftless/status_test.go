package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/slow"
)

func TestTheStatusIsThatOfTheClusterThatWorks(t *testing.T) {
	t.Parallel()
	left := &api.StatusResponse{Cluster: 1, Term: 57, Applied: 900} // of a cluster that was replaced
	fresh := &api.StatusResponse{Cluster: 2, Term: 1, Leader: 1, Applied: 5}
	behind := &api.StatusResponse{Cluster: 2, Term: 1, Leader: 1, Applied: 4}
	stray := &api.StatusResponse{Cluster: 3, Term: 9, Leader: 2, Applied: 70} // created on a member that had lost its disk
	for _, answers := range [][]*api.StatusResponse{{stray, behind, fresh}, {fresh, stray, behind}, {left, behind, nil, fresh}, {fresh, behind, left}, {behind, left, fresh}} {
		if best := newestStatus(answers); best != fresh {
			t.Errorf("of %v the best informed is %v", answers, best)
		}
	}
	if best := newestStatus([]*api.StatusResponse{nil, left}); best != left {
		t.Errorf("the only answer is passed over for %v", best)
	}
	if best := newestStatus(make([]*api.StatusResponse, 3)); best != nil {
		t.Errorf("there is no answer, and the best informed is %v", best)
	}
}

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
	u, directory := newUser(t), newCertificates(t)
	u.serve("--config", u.tlsSettings(directory, 1), "--quota-bytes", "10000")
	u.useTLS(directory, 1)
	u.mustRun("kv put a " + strings.Repeat("x", 7000))
	if now := u.status(); len(now.Warnings) > 0 || now.QuotaBytes != 10000 || now.StoredBytes < 7000 {
		t.Errorf("below 80%%: %+v", now)
	}
	u.mustRun("kv put b " + strings.Repeat("x", 1000))
	reissue(t, directory, "peer", 10*time.Minute) // it was valid for an hour before
	if code, _, said := command(t, "certificates --client admin --valid-for 10m --dir "+directory); code != exitOK {
		t.Fatal(said)
	}
	u.awaitStatusText("% of its quota", "Server 1: the certificate", "peer.pem expires at", "client.pem expires at")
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
	u.awaitStatusText(address(places[1])+"  connection refused\n", "driftless cluster replace 2=HOST:PORT")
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
	u, directory := newUser(t), newCertificates(t)
	u.serve("--config", u.tlsSettings(directory, 1))
	u.useTLS(directory, 1)
	u.mustRun("context add plain " + localAddress(u.port+101))
	for _, line := range []string{"cluster status", "kv get a"} {
		u.until(line+" names the flags", func() bool {
			_, _, said := u.run(line + " --context plain --timeout 1s")
			return strings.Contains(said, "--ca and --certificate")
		})
	}
}

func TestEmptyServersDoNotHideAMemberThatHasSeenNoElection(t *testing.T) {
	t.Parallel()
	if best := newestStatus([]*api.StatusResponse{{}, {Cluster: 7}, {}}); best.GetCluster() != 7 {
		t.Error("the servers are said to belong to no cluster")
	}
}
