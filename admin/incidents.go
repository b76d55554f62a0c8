package admin

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/ops/incidents"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/recording"
)

const (
	recentTime        = 24 * time.Hour
	incidentsLifetime = 5 * time.Second
)

// recentIncidents are shared by all open consoles.
type recentIncidents struct {
	mutex sync.Mutex
	page  *incidents.Page
	at    time.Time
}

// incidents answers with those of the last day.
func (a *Admin) incidents(w http.ResponseWriter, r *http.Request) {
	a.recent.mutex.Lock()
	if since := time.Now().Add(-recentTime); time.Since(a.recent.at) > incidentsLifetime {
		history := incidents.Read(a.summaries(context.WithoutCancel(r.Context()), since))
		a.recent.page, a.recent.at = history.Page(history.Incidents(since, time.Time{}), since, time.Time{}), time.Now()
	}
	page := a.recent.page
	a.recent.mutex.Unlock()
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	_ = json.NewEncoder(w).Encode(page) // It fails only if the client is gone.
}

// summaries returns those of all members that answer. The history names the others.
func (a *Admin) summaries(ctx context.Context, since time.Time) []recording.File {
	members := a.config.serviceStatus(ctx).GetMembers()
	files := make([][]recording.File, len(members)+1)
	files[len(members)] = recording.Summaries(datadir.At(environment.Environment{}, a.config.Directory), since)
	var downloads sync.WaitGroup
	for i := 0; i < len(members) && a.config.RecorderAt != nil; i++ {
		downloads.Go(func() {
			_ = a.config.shield("admin.Config.RecorderAt", func() { // After a panic, the member counts as silent.
				if recorder, err := a.config.RecorderAt(members[i].GetClientAddress()); err == nil {
					request := &api.RecordingRequest{Seconds: uint32(recentTime.Seconds())}
					files[i], _ = operator.Download(ctx, recorder.Recent, request, clusterview.StatusTimeout)
				}
			})
		})
	}
	downloads.Wait()
	return slices.Concat(files...)
}
