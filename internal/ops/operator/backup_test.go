package operator

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/userfile"
	"github.com/driftless-raft/driftless/internal/wording"
)

// slowPieces come from a cluster that takes its time.
type slowPieces struct {
	grpc.ServerStreamingClient[api.BackupResponse]
	ctx  context.Context
	left int
	each time.Duration
}

func (s *slowPieces) Recv() (*api.BackupResponse, error) {
	if s.left--; s.left < 0 {
		return nil, io.EOF
	}
	select {
	case <-s.ctx.Done():
		return nil, s.ctx.Err()
	case <-time.After(s.each):
		return &api.BackupResponse{Piece: []byte("piece")}, nil
	}
}

// slowFile is where they are written, which takes time as well.
type slowFile struct{ bytes.Buffer }

func (s *slowFile) Write(piece []byte) (int, error) {
	time.Sleep(time.Hour)
	return s.Buffer.Write(piece)
}

func TestABackupTimesOutOnlyWithoutProgress(t *testing.T) {
	for each, whole := range map[time.Duration]bool{9 * time.Second: true, 11 * time.Second: false} {
		virtualtime.Test(t, func(t *testing.T) {
			ctx, steps, end := WithStepTimeout(t.Context(), 10*time.Second)
			defer end()
			var file slowFile
			_, err := copyPieces(untimedWriter{&file, steps}, &api.BackupResponse{Piece: []byte("first")}, &slowPieces{ctx: ctx, left: 100, each: each})
			if whole != (err == nil) || whole != (file.Len() == 5+100*5) {
				t.Errorf("of pieces that take %v each %d bytes have come, %v", each, file.Len(), err)
			}
			if !whole && !strings.HasPrefix(steps.explain(ctx, err), "nothing has happened for 10s") {
				t.Error(steps.explain(ctx, err))
			}
		})
	}
}

func TestABackupTakesTheNameOfNoOtherOne(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	at := func(name string) string { return filepath.Join(folder, name) }
	for name, content := range map[string]string{"7.backup": "a", "7-2.backup": "b", "equal": "b", "other": "c"} {
		if err := os.WriteFile(at(name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range [][3]string{{"8.backup", "other", "8.backup"}, {"7.backup", "equal", "7-2.backup"}, {"7.backup", "other", "7-3.backup"}} {
		if name := freeBackupName(environment.SystemFiles{}, at(c[0]), at(c[1])); name != at(c[2]) {
			t.Errorf("%s is called %s beside %s, not %s", c[1], name, c[0], c[2])
		}
	}
}

func TestABackupFromAServerThatLacksChangesIsPartial(t *testing.T) {
	self := []*api.Member{{Id: 2, Incarnation: 7}}
	for want, source := range map[string]*api.StatusResponse{
		"was removed from its cluster": {Id: 2, Incarnation: 7, Members: self, Removed: true},
		"has not caught up":            {Id: 2, Incarnation: 8, Members: self, Leader: 1},
		"after joining":                {Id: 2, Incarnation: 7},
		"the last 3 entries":           {Id: 2, Incarnation: 7, Members: self, Last: 9, Applied: 6},
	} {
		err := checkBackupSource(source)
		if _, partial := errors.AsType[PartialError](err); !partial || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want a partial result that says %q", source, err, want)
		}
	}
	if err := checkBackupSource(&api.StatusResponse{Id: 2, Incarnation: 7, Members: self, Leader: 1, Last: 9, Applied: 6}); err != nil {
		t.Errorf("a follower: %v", err)
	}
}

func TestABackupFromAServerIsPartialIfItsLeaderHasJustBeenLost(t *testing.T) {
	for _, c := range []struct {
		later *api.StatusResponse
		want  uint64
	}{
		{&api.StatusResponse{Last: 9, Applied: 6}, 3},
		{&api.StatusResponse{Leader: 1, Last: 9, Applied: 6}, 3},
		{&api.StatusResponse{Leader: 1, Last: 20, Applied: 9}, 0},
		{&api.StatusResponse{Leader: 3, Last: 7, Applied: 7}, 0},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			ask := func(context.Context) (*api.StatusResponse, error) { return c.later, nil }
			source := awaitApplied(t.Context(), &api.StatusResponse{Leader: 1, Last: 9, Applied: 6}, ask)
			if left := clusterview.Unapplied([]*api.StatusResponse{source}); left != c.want {
				t.Errorf("after %v, %d entries are reported as missing, not %d", c.later, left, c.want)
			}
		})
	}
}

func TestABackupFromAServerWaitsForAnElectionToEnd(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		elected := &api.StatusResponse{Leader: 3, Last: 10, Applied: 10}
		ask := func(context.Context) (*api.StatusResponse, error) { return elected, nil }
		if source := awaitApplied(t.Context(), &api.StatusResponse{Last: 9, Applied: 6}, ask); source != elected {
			t.Errorf("the backup is judged by %v", source)
		}
	})
}

func TestABackupFailsIfItsNameIsTakenMeanwhile(t *testing.T) {
	name := filepath.Join(t.TempDir(), "monday.backup")
	if err := userfile.Create(name, []byte("older")); err != nil {
		t.Fatal(err)
	}
	_, _, err := (&backupRun{Session: &Session{}}).download(name, nil, &api.BackupResponse{Piece: []byte("newer")}, &slowPieces{})
	if there, _ := os.ReadFile(name); err == nil || string(there) != "older" {
		t.Errorf("the file holds %q: %v", there, err)
	}
}

func TestABackupFromAServerIsPartialIfThatHasLostDataSinceItsStatus(t *testing.T) {
	source := &api.StatusResponse{Cluster: 7, Id: 2, Members: []*api.Member{{Id: 2}}, Revision: 5}
	for done, partial := range map[BackupResult]bool{
		{Cluster: wording.ClusterName(7), Revision: 4}: true,
		{Cluster: wording.ClusterName(8), Revision: 5}: true,
		{Cluster: wording.ClusterName(7), Revision: 5}: false,
	} {
		if err := done.check(source); (err != nil) != partial {
			t.Errorf("%+v: %v", done, err)
		}
	}
}
