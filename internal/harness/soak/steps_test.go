package soak

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/statemachine/kv"
)

func TestABackupMustHaveAllThatWasAcknowledged(t *testing.T) {
	l, folder, store := &expectedValues{}, t.TempDir(), kv.New(1)
	empty := make([]byte, store.SnapshotBytes())
	store.Save(empty)
	if l.checkScheduled(&versions{}, folder) == nil {
		t.Error("an empty folder has a backup")
	}
	if err := errors.Join(os.WriteFile(filepath.Join(folder, "a.backup"), empty, 0o600), l.checkScheduled(&versions{}, folder)); err != nil {
		t.Error(err)
	}
	expectFinding(t, l.checkBackup(&versions{5: 1}, empty), "lost: a backup has version 0 of soak/5")
	expectFinding(t, l.checkBackup(&versions{}, empty[1:]), "lost: a backup can't be read")
	if l.checkScheduled(&versions{5: 1}, folder) == nil {
		t.Error("an old backup counts as recent")
	}
}

func TestAClusterIsHealthyOnlyIfAllServersAre(t *testing.T) {
	const voter = `{"role": "follower", "part": "voter", "applied": 9}`
	for third, healthy := range map[string]bool{
		voter: true,
		`{"role": "", "part": "voter", "applied": 9}`:                              false,
		`{"role": "follower", "part": "learner", "applied": 9}`:                    false,
		`{"role": "follower", "part": "voter", "applied": 8}`:                      false,
		`{"role": "follower", "part": "voter", "applied": 9, "differs_from": [1]}`: false,
	} {
		var s status
		if err := json.Unmarshal([]byte(`{"leader": 1, "settled": true, "servers": [`+voter+","+voter+","+third+"]}"), &s); err != nil {
			t.Fatal(err)
		}
		if err := s.checkHealthy(9); (err == nil) != healthy {
			t.Errorf("%s: %v", third, err)
		}
	}
}

func TestAServerThatPresentsAnotherCertificateIsNoticed(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	address, security := server.Listener.Addr().String(), server.Client().Transport.(*http.Transport).TLSClientConfig
	if err := checkPresents(t.Context(), address, security, server.Certificate().Raw); err != nil {
		t.Error(err)
	}
	if err := checkPresents(t.Context(), address, security, []byte("renewed")); err == nil || !strings.Contains(err.Error(), "renewed certificate") {
		t.Error(err)
	}
}

func TestStepsThatNeedSmallDisksAreSkippedWithTheReason(t *testing.T) {
	r := newRun(&Options{NoDisks: errors.New("no privileges")})
	for _, s := range r.possibleSteps() {
		if strings.Contains(s.name, "disk") {
			t.Errorf("%s is possible", s.name)
		}
	}
	var text strings.Builder
	if r.report.WriteText(&text); !strings.Contains(text.String(), "Skipped all_disks_full, disk_full: no privileges.") {
		t.Error(text.String())
	}
}

func TestTheReportKeepsTheLastStepsAndAllTotals(t *testing.T) {
	var r Report
	for second := range 3 * calendarMax {
		r.record(&Entry{Second: second, ClientImpact: ClientImpact{Writes: 1}})
	}
	if len(r.Calendar) != calendarMax || r.Calendar[0].Second != 2*calendarMax || r.Writes != 3*calendarMax {
		t.Errorf("%d steps from %d on, %d writes", len(r.Calendar), r.Calendar[0].Second, r.Writes)
	}
}
