package httpapi

import (
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/failures"
)

// An errorResponse is the JSON form of an error. It is the body of a failed request, or the last line of a failed
// stream.
type errorResponse struct {
	Error struct {
		Code         string            `json:"code"`
		Reason       string            `json:"reason"`
		Message      string            `json:"message"`
		RetryAfterMs int64             `json:"retryAfterMs,omitempty"`
		Metadata     map[string]string `json:"metadata,omitempty"`
	} `json:"error"`
}

// errorJSON returns the HTTP status and the JSON form of an error. An error without a known reason becomes INTERNAL.
func errorJSON(err error) (int, *errorResponse) {
	reason, metadata := errorinfo.Reason(err)
	r := apierror.Describe(reason)
	response := &errorResponse{}
	response.Error.Code, response.Error.Reason = r.Code.String(), r.Reason
	response.Error.Message = status.Convert(err).Message()
	// The server's refusal reads as if another server led. Command lines match its text, so only HTTP gets the cause.
	if reason == protocol.NoLeader && strings.HasPrefix(response.Error.Message, "refused: not the leader") {
		response.Error.Message += "; there is no leader, so check that a majority of the servers is running and connected"
	}
	response.Error.RetryAfterMs, response.Error.Metadata = r.RetryDelay.Milliseconds(), metadata
	return r.HTTPStatus, response
}

func respondError(w http.ResponseWriter, err error) {
	status, response := errorJSON(err)
	if response.Error.RetryAfterMs > 0 {
		// Retry-After counts whole seconds, and no reason advises a longer pause than one second.
		w.Header().Set("Retry-After", "1")
	}
	respondJSON(w, status, response)
}

func respondBytes(w http.ResponseWriter, response []byte) {
	w.Header().Set("Content-Type", "application/octet-stream")
	// Without a length, a truncated body would look complete over HTTP/1.0, which nginx uses for the servers behind it.
	w.Header().Set("Content-Length", strconv.Itoa(len(response)))
	// The write fails only if the client is gone.
	_, _ = w.Write(response)
}

func respondJSON(w http.ResponseWriter, status int, response any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	// Encoding fails only if the client is gone.
	_ = json.NewEncoder(w).Encode(response)
}

// respondItems sends the JSON that add gives to an [itemWriter], with status 200.
func respondItems(w http.ResponseWriter, add func(*itemWriter)) {
	w.Header().Set("Content-Type", "application/json")
	out := newItemWriter(w)
	add(out)
	out.addLiteral("\n")
	// The write fails only if the client is gone.
	_ = out.flush()
}

// countFailure counts a failed request for the flight recorder. Health checks are not counted. Routes that are meant to
// wait are counted without their duration, which says nothing about the server's speed.
func (g *Gateway) countFailure(r *http.Request, err error, begun time.Time) {
	switch r.URL.Path {
	case healthPath:
	case "/v1/watch", "/v1/list", "/v1/lock":
		g.failures.Count(failures.Answer{Err: err, IsGivenUp: failures.HasGivenUp(r.Context())})
	default:
		g.failures.CountSince(r.Context(), err, begun)
	}
}
