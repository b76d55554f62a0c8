package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/driftless-raft/driftless/internal/viewer"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

// consolePolicy keeps the page from loading anything from other servers, and from being framed.
const consolePolicy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// console serves the read-only page of the live cluster.
func (a *Admin) console(mux *http.ServeMux) {
	files := http.FileServerFS(viewer.Console())
	page := func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", consolePolicy)
		w.Header().Set("X-Content-Type-Options", "nosniff")
		files.ServeHTTP(w, r)
	}
	mux.HandleFunc("GET /console/", page)
	mux.HandleFunc("GET /page/", page)
	mux.HandleFunc("GET /console/cluster.json", a.cluster)
	mux.HandleFunc("GET /console/incidents.json", a.incidents)
	mux.HandleFunc("GET /console/recording", a.recording)
}

// A clusterView is a cluster as one of its servers sees it. The page's types name the fields
// that it uses: internal/viewer/console/view.js.
type clusterView struct {
	Server  raft.ID   `json:"server"` // the server whose view this is; 0 if it belongs to no cluster
	Cluster string    `json:"cluster"`
	Version string    `json:"version"`
	Core    string    `json:"core"`
	Now     time.Time `json:"now"`
	Zone    string    `json:"zone"`   // the name of the server's time zone
	Offset  int       `json:"offset"` // of that zone from UTC, in seconds

	Role     string     `json:"role"`
	Term     raft.Term  `json:"term"`
	Leader   raft.ID    `json:"leader"` // 0: none is known
	Snapshot raft.Index `json:"snapshot"`
	Applied  raft.Index `json:"applied"`
	Commit   raft.Index `json:"commit"`
	Durable  raft.Index `json:"durable"`
	Last     raft.Index `json:"last"`

	Members     []memberView     `json:"members"`
	Settled     bool             `json:"settled"` // no change of members is under way
	Spare       *int             `json:"spare"`   // voters that may still fail; only a leader knows
	Leaderships []leadershipView `json:"leaderships"`

	Committed uint64       `json:"committed"` // commands, since the server started
	Commits   []bucketView `json:"commits"`   // how long they took
	Fsyncs    []bucketView `json:"fsyncs"`
	Recording bool         `json:"recording"` // the flight recorder can be saved

	Verdict *clusterHealth  `json:"verdict"` // about the whole cluster, a few seconds old
	History []historyPeriod `json:"history"` // of the last hour, the newest last
}

// A memberView is one of the cluster's members.
type memberView struct {
	ID      raft.ID `json:"id"`
	Address string  `json:"address"` // for peers
	Learner bool    `json:"learner"`
	Heard   bool    `json:"heard"` // it has answered recently
	// Only a leader knows these.
	Lag     *raft.Index `json:"lag"`     // entries of the log that it is not known to hold
	Silence *float64    `json:"silence"` // seconds since it was heard
}

// A leadershipView says since when there is a leader, and why it was elected.
type leadershipView struct {
	Leader     raft.ID   `json:"leader"`
	Term       raft.Term `json:"term"`
	Since      time.Time `json:"since"`
	Leaderless float64   `json:"leaderless"` // seconds for which this server had heard no leader before
	Why        string    `json:"why"`
}

// A bucketView counts the durations above the previous bucket and up to Ms milliseconds.
type bucketView struct {
	Ms    float64 `json:"ms"`
	Count uint64  `json:"count"`
}

// cluster answers with the cluster as this server sees it now.
func (a *Admin) cluster(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), scrapeTimeout)
	defer cancel()
	current, err := a.config.Server.Metrics(ctx)
	if err != nil {
		respond(w, http.StatusServiceUnavailable, "this server is not running: "+err.Error()+"\n")
		return
	}
	view := a.view(current)
	view.Verdict, view.History = a.observer.latest(ctx)
	if view.Verdict == nil {
		respond(w, http.StatusServiceUnavailable, "this server has not asked the other members recently\n")
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	_ = json.NewEncoder(w).Encode(view) // it fails only if the client is gone
}

func (a *Admin) view(f *server.Metrics) *clusterView {
	view := &clusterView{
		Server: f.Identity.Self.ID, Cluster: fmt.Sprintf("%016x", f.Identity.Cluster), Version: a.config.Version, Core: raft.Fingerprint, Now: time.Now(),
		Role: f.Role.String(), Term: f.Term, Leader: f.Leader.ID,
		Snapshot: f.Snapshot, Applied: f.Applied, Commit: f.Commit, Durable: f.Durable, Last: f.Last,
		Members: []memberView{}, Settled: f.Settled, Leaderships: leaderships(f.Leaderships),
		Committed: f.Committed, Commits: buckets(&f.CommitTimes), Fsyncs: buckets(&f.FsyncTimes),
		Recording: f.Recording,
	}
	view.Zone, view.Offset = view.Now.Zone()
	peers := map[raft.ID]*server.PeerMetrics{}
	for i := range f.Peers {
		peers[f.Peers[i].ID] = &f.Peers[i]
	}
	for i := range f.Members {
		m := &f.Members[i]
		shown := memberView{ID: m.ID, Address: m.Address, Learner: m.Learner, Heard: m.Heard}
		if peer := peers[m.ID]; peer != nil {
			shown.Lag, shown.Silence = &peer.Lag, new(peer.Silence.Seconds())
		}
		view.Members = append(view.Members, shown)
	}
	if f.Role == raft.Leader {
		view.Spare = &f.SpareVoters
	}
	return view
}

// leaderships lists the leaders with the reasons for their election, the newest first.
func leaderships(known []server.Leadership) []leadershipView {
	views := []leadershipView{}
	for i := len(known) - 1; i >= 0; i-- {
		l := &known[i]
		previous := "the previous leader" // A term in between may have had a leader that this server has missed.
		if i > 0 && known[i-1].Term+1 == l.Term {
			previous = fmt.Sprintf("server %d", known[i-1].Leader)
		}
		why := "unknown, because this server did not see the election"
		switch {
		case i == 0:
			why = "the oldest that this server remembers"
		case l.Transferred:
			why = previous + " had asked it to take over"
		case l.TimedOut:
			why = "a majority no longer heard " + previous
		}
		views = append(views, leadershipView{l.Leader, l.Term, l.Since, l.Leaderless.Seconds(), why})
	}
	return views
}

// buckets returns a histogram's non-empty buckets.
func buckets(d *server.Durations) []bucketView {
	filled := []bucketView{}
	for i, count := range d.Counts {
		if count > 0 {
			filled = append(filled, bucketView{d.Bound(i) * 1000, count})
		}
	}
	return filled
}
