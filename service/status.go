package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/ops/apistatus"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/guard"
	"github.com/driftless-raft/driftless/service/internal/keyrestore"
	"github.com/driftless-raft/driftless/service/internal/members"
	"github.com/driftless-raft/driftless/service/internal/requests"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A statusReporter collects what the parts of a service know.
type statusReporter struct {
	server   *server.Server
	config   *Config
	problems *problems.List
	members  *members.Manager
	guard    *guard.Guard
	restorer *keyrestore.Restorer
	keys     requests.Keys // nil for a custom machine
	started  time.Time
	shared   *sharedStatus

	describeBackups atomic.Pointer[func(*api.StatusResponse)] // or nil
}

// Status implements [api.ClusterServer].
func (s *statusReporter) Status(ctx context.Context, r *api.StatusRequest) (*api.StatusResponse, error) {
	if r.GetNeedsMajority() {
		if err := s.server.Read(ctx, raft.Linearizable, nil); err != nil {
			return nil, apierror.Of(err)
		}
	}
	return s.shared.get(ctx, s.collect)
}

// moduleVersion returns the version of the binary's main module. The runtime parses all its build information for that.
var moduleVersion = sync.OnceValue(func() string {
	if build, known := debug.ReadBuildInfo(); known {
		return build.Main.Version
	}
	return ""
})

// collect asks all parts.
func (s *statusReporter) collect(ctx context.Context) (*api.StatusResponse, error) {
	status, err := s.server.Status(ctx)
	if err != nil {
		return nil, apierror.Of(err)
	}
	response := s.members.StandingOf(&status)
	if s.keys != nil {
		_, quota := s.keys.Usage()
		response.QuotaBytes = uint64(quota)
	}
	response.UptimeMs = uint64(max(1, time.Since(s.started).Milliseconds()))
	s.askProgram()
	apistatus.AddProblems(response, s.problems.Present())
	response.Version = cmp.Or(s.config.Server.Version, moduleVersion())
	env := environment.Of(&s.config.Server)
	response.TimeUs, response.Settings = env.TimeOfDay().UnixMicro(), s.sharedSettings()
	s.guard.Describe(response)
	if describe := s.describeBackups.Load(); describe != nil {
		(*describe)(response)
	}
	if status.Identity.Cluster == 0 {
		response.FreeBytes, _ = env.Files().FreeBytes(s.config.Server.Directory)
	} else {
		if err := s.awaitCommitted(ctx); err != nil {
			return nil, err
		}
		var view kv.View
		if s.keys != nil {
			view = s.keys.View()
		}
		response.Revision, response.Items, response.Expiring = view.Revision(), uint64(view.Items()), uint64(view.Expiring())
		response.StoredBytes, response.Restoring = view.SnapshotBytes(), s.restorer.Refusal() != nil
	}
	return response, nil
}

// awaitCommitted gives the machine a moment to apply what is committed. It is no error if the machine is too slow for
// that, or if the server ends the wait because it has lost its leader: the status is needed most at such times.
func (s *statusReporter) awaitCommitted(ctx context.Context) error {
	brief, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	defer cancel()
	err := s.server.Read(brief, raft.Stale, nil)
	refusal, isRefused := errors.AsType[*server.Error](err)
	if brief.Err() != nil || isRefused && refusal.Code == raft.NotLeader {
		return nil
	}
	return apierror.Of(err)
}

// askProgram puts the sentences of [Config.Warnings] on the list of problems. A sentence stays the same problem
// while only its figures change, or it would be logged with each status.
func (s *statusReporter) askProgram() {
	if s.config.Warnings == nil {
		return
	}
	var reported []problems.Problem
	alike := map[string]int{}
	for _, sentence := range s.config.Warnings() {
		words := strings.Join(strings.FieldsFunc(sentence, unicode.IsDigit), "")
		alike[words]++
		reported = append(reported, problems.Problem{Subject: fmt.Sprint(words, alike[words]), Facts: []any{sentence}})
	}
	s.problems.Replace(problems.Reported, reported...)
}

// sharedSettings returns the settings by which the cluster would behave differently under another leader. Every client may
// read them, so the operators are only summed up.
func (s *statusReporter) sharedSettings() map[string]string {
	settings := map[string]string{
		"election-timeout": s.members.ElectionTimeout().String(),
		"heartbeat":        cmp.Or(s.config.Server.Heartbeat, s.members.ElectionTimeout()/5).String(),
		"lease-reads":      strconv.FormatBool(s.config.Server.LeaseReads),
	}
	if s.config.CommandBytes != 0 {
		settings[protocol.CommandBytesSetting] = strconv.Itoa(s.config.CommandBytes)
	}
	if s.config.ResponseBytes != 0 {
		settings["response-bytes"] = strconv.Itoa(s.config.ResponseBytes)
	}
	if s.config.QuotaBytes != 0 {
		settings["quota-bytes"] = strconv.FormatInt(s.config.QuotaBytes, 10)
	}
	if names := slices.Compact(slices.Sorted(slices.Values(s.config.Operators))); len(names) > 0 {
		settings["operators"] = fmt.Sprintf("a list with the checksum %08x", crc32.ChecksumIEEE(fmt.Appendf(nil, "%q", names)))
	}
	return settings
}

// ReportBackups has each status describe this server's schedule. Package backups calls it.
func (s *statusReporter) ReportBackups(describe func(*api.StatusResponse)) {
	s.describeBackups.Store(&describe)
}

// Problems returns the server's list. Package backups calls it.
func (s *statusReporter) Problems() *problems.List { return s.problems }

// DataDirectory returns where a scheduled backup may keep a temporary file. Package backups calls it.
func (s *statusReporter) DataDirectory() string { return s.config.Server.Directory }

// StatusAt returns the status of the server at a client address, over the connections and with the certificate that
// this service forwards requests with. The empty address stands for this server. It needs no leader.
func (s *Service) StatusAt(ctx context.Context, address string) (*api.StatusResponse, error) {
	if address == "" {
		return s.cluster.Status(ctx, &api.StatusRequest{})
	}
	return s.connections.StatusAt(ctx, address)
}

// RecorderAt returns the flight recorder of the server at a client address, over the connections of [Service.StatusAt].
func (s *Service) RecorderAt(address string) (api.FlightRecorderClient, error) {
	connection, err := s.connections.At(address)
	return api.NewFlightRecorderClient(connection), err
}
