package httpapi

import (
	"encoding/json"
	"net/http"
	"strconv"
	"time"

	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/failures"
)

// An errorResponse is an error in JSON.
type errorResponse struct {
	Error struct {
		Code         string            `json:"code"`
		Reason       string            `json:"reason"`
		Message      string            `json:"message"`
		RetryAfterMs int64             `json:"retryAfterMs,omitempty"`
		Metadata     map[string]string `json:"metadata,omitempty"`
	} `json:"error"`
}

// errorJSON converts an error, and returns the HTTP status that goes with it.
func errorJSON(err error) (int, *errorResponse) {
	reason, metadata := errorinfo.Reason(err)
	r := apierror.Describe(reason)
	response := &errorResponse{}
	response.Error.Code, response.Error.Reason = r.Code.String(), r.Reason
	response.Error.Message = status.Convert(err).Message()
	response.Error.RetryAfterMs, response.Error.Metadata = r.RetryDelay.Milliseconds(), metadata
	return r.HTTPStatus, response
}

func respondError(w http.ResponseWriter, err error) {
	status, response := errorJSON(err)
	if response.Error.RetryAfterMs > 0 {
		w.Header().Set("Retry-After", "1") // in seconds
	}
	respondJSON(w, status, response)
}

func respondBytes(w http.ResponseWriter, response []byte) {
	w.Header().Set("Content-Type", "application/octet-stream")
	// Over HTTP/1.0, which nginx uses for servers behind it, a body that is cut short would otherwise look complete.
	w.Header().Set("Content-Length", strconv.Itoa(len(response)))
	_, _ = w.Write(response) // it fails only if the client is gone
}

func respondJSON(w http.ResponseWriter, status int, response any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(response) // it fails only if the client is gone
}

func (g *Gateway) countFailure(r *http.Request, err error, begun time.Time) {
	switch r.URL.Path {
	case "/health":
	case "/v1/watch", "/v1/list", "/v1/lock":
		g.failures.Count(failures.Answer{Err: err, IsGivenUp: failures.HasGivenUp(r.Context())})
	default:
		g.failures.CountSince(r.Context(), err, begun)
	}
}
