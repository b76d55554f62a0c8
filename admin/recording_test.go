package admin

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/driftless-raft/driftless/internal/trace"
)

func TestALongRecordingIsCutToItsNewestEventsAndTheStateBeforeThem(t *testing.T) {
	newest := traceTail{limit: 10}
	for i := range uint64(95) {
		newest.add(&trace.Event{Step: i, Server: 2, Kind: trace.Step, State: &trace.State{Term: i}})
	}
	events := newest.events()
	if len(events) != 11 || events[0].Kind != trace.Start || events[0].Server != 2 || events[0].State.Term != 84 || events[1].Step != 85 || events[10].Step != 94 {
		t.Errorf("%d events are left, first %+v", len(events), events[0])
	}
}

func TestTheDownloadOfAFlightRecorderFailsIfAJournalCannotBeRead(t *testing.T) {
	a := &Admin{config: Config{Directory: t.TempDir(), Logger: slog.New(slog.DiscardHandler)}}
	if err := os.Mkdir(filepath.Join(a.config.Directory, "journal-0000000000000001"), 0o700); err != nil {
		t.Fatal(err)
	}
	port := httptest.NewServer(http.HandlerFunc(a.flightRecorder))
	defer port.Close()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, port.URL, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	response, err := port.Client().Do(request)
	if err != nil {
		return
	}
	defer response.Body.Close()
	if _, err := io.Copy(io.Discard, response.Body); err == nil {
		t.Errorf("the download has ended with %s", response.Status)
	}
}
