package operator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/scripted"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/userfile"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

func TestARecoverySaysThatALowerRevisionThanItsUncommittedOneCanBeNewer(t *testing.T) {
	store, left := kv.New(1), &service.RecoveredData{}
	put, _ := kv.Put("key", nil)
	store.Apply(1, put)
	left.CommittedView = store.View()
	for _, want := range []bool{false, true} {
		left.LatestView = store.View()
		var out strings.Builder
		reportOf("data", left, 0, false).WriteText(&out)
		if strings.Contains(out.String(), "Only revision 1 is certain") != want {
			t.Errorf("at revision %d: %s", left.LatestView.Revision(), &out)
		}
		store.Apply(1, put)
	}
}

func TestARecoveryDoesNotRankADirectoryByEntriesThatItCantRead(t *testing.T) {
	left := &service.RecoveredData{CommittedView: kv.New(1).View(), LatestView: kv.New(1).View()}
	left.Identity.Cluster, left.Last, left.Committed, left.Applied = 7, 999, 999, 12
	found := reportOf("data", left, 0, false)
	var out strings.Builder
	found.WriteText(&out)
	if text := out.String(); strings.Contains(text, "999") || !strings.Contains(text, "up to 12") || !strings.Contains(found.Damage, "compare its revision") {
		t.Errorf("%s%s", text, found.Damage)
	}
}

func TestARecoveryKeepsTheBackupThatAnotherHasWrittenMeanwhile(t *testing.T) {
	name := filepath.Join(t.TempDir(), "saved.backup")
	if err := userfile.Create(name, []byte("newer")); err != nil {
		t.Fatal(err)
	}
	err := WriteBackupFile(environment.SystemFiles{}, name, func(io.Writer) error { return nil })
	if there, _ := os.ReadFile(name); err == nil || string(there) != "newer" {
		t.Errorf("the file holds %q: %v", there, err)
	}
}

func TestTheBestSurvivorIsChosenAsInAnElection(t *testing.T) {
	type report = RecoverResult
	whole := func(term, last uint64) report { return report{LastTerm: term, readTerm: term, Last: last, Read: last} }
	for name, c := range map[string]struct {
		better, worse report
		inDoubt       bool
	}{
		"a later term":               {better: whole(3, 5), worse: whole(2, 9)},
		"a longer log":               {better: whole(3, 6), worse: whole(3, 5)},
		"a later term before damage": {better: report{LastTerm: 3, readTerm: 3, Last: 7, Read: 5}, worse: whole(2, 9)},
		"a later term behind damage": {better: whole(2, 9), worse: report{LastTerm: 3, readTerm: 2, Last: 7, Read: 5}, inDoubt: true},
		"damage that hides nothing":  {better: whole(3, 9), worse: report{LastTerm: 3, readTerm: 3, Last: 7, Read: 5}},
	} {
		all := map[string]*Survivor{"better": {Report: &c.better}, "worse": {Report: &c.worse}}
		got, _ := BestSurvivor([]string{"worse", "better"}, func(name string) (*Survivor, error) { return all[name], nil })
		if got != all["better"] || (got.Doubt() != nil) != c.inDoubt {
			t.Errorf("%s: got %+v, want %+v, in doubt: %t", name, got.Report, c.better, c.inDoubt)
		}
	}
}

func TestARecoveryNamesTheClusterThatItHasCreated(t *testing.T) {
	var out strings.Builder
	(&RecoverResult{Created: "a1"}).WriteText(&out)
	if got, want := out.String(), "Cluster a1 was created with all of them"; !strings.Contains(got, want) {
		t.Errorf("got %q, want it to contain %q", got, want)
	}
}

// A lateServer is empty, and fails the first request for its status.
type lateServer struct {
	api.UnimplementedClusterServer
	failure  codes.Code
	rules    string
	wasAsked atomic.Bool
}

func (l *lateServer) Status(context.Context, *api.StatusRequest) (*api.StatusResponse, error) {
	if !l.wasAsked.Swap(true) {
		return nil, status.Error(l.failure, "not now")
	}
	return &api.StatusResponse{Settings: map[string]string{protocol.AccessSetting: l.rules}}, nil
}

func TestDataThatHasHadAccessRulesIsReadOnlyForAServerThatHasShownItsRules(t *testing.T) {
	t.Parallel()
	const isRead, isSilent = "the data is read", "no cluster was created: server 2 does not answer"
	// The restore needs the data first, so a recovery that does not read it has created nothing.
	from := &Survivor{Report: &RecoverResult{}, hadRules: true, Write: func(io.Writer) error { return errors.New(isRead) }}
	for server, want := range map[*lateServer]string{
		{failure: codes.Internal}:                       isSilent,
		{failure: codes.DeadlineExceeded}:               isSilent,
		{failure: codes.Unavailable}:                    "server 2 has none",
		{failure: codes.Unavailable, rules: "checksum"}: isRead,
	} {
		at := scripted.Serve(t, server)
		_, got := (&Session{Client: scripted.ClientOf(t, at)}).Recover(t.Context(), from, []Server{{2, at}})
		if !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("after %v, with the rules %q: got %v, want %q", server.failure, server.rules, got, want)
		}
	}
}
