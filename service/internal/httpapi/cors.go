package httpapi

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/tracing"
)

// allowedOrigins lists the web origins whose pages may use the gateway, by the CORS protocol of the Fetch standard. The
// entry "*" allows all origins.
type allowedOrigins []string

func (o allowedOrigins) allow(r *http.Request) bool {
	origin := r.Header.Get("Origin")
	return origin != "" && (slices.Contains(o, origin) || slices.Contains(o, "*"))
}

// answerPreflight sets the headers that let a page of an allowed origin read the response. If the request is a CORS
// preflight from such a page, it also sends the whole response, and returns true.
func (o allowedOrigins) answerPreflight(w http.ResponseWriter, r *http.Request) bool {
	if !o.allow(r) {
		return false
	}
	w.Header().Add("Vary", "Origin")
	w.Header().Set("Access-Control-Allow-Origin", r.Header.Get("Origin"))
	w.Header().Set("Access-Control-Expose-Headers", "ETag, Retry-After, Driftless-Cluster, Driftless-Unapplied")
	// A client certificate is a credential, which a browser must never lend to the pages of all origins.
	if !slices.Contains(o, "*") {
		w.Header().Set("Access-Control-Allow-Credentials", "true")
	}
	if r.Method != http.MethodOptions || r.Header.Get("Access-Control-Request-Method") == "" {
		return false
	}
	w.Header().Set("Access-Control-Allow-Methods", AllowedMethods(r.URL.Path))
	w.Header().Set("Access-Control-Allow-Headers",
		"Content-Type, If-Match, If-None-Match, "+clusterHeader+", "+tracing.Header+", "+tracing.StateHeader)
	w.Header().Set("Access-Control-Max-Age", "600")
	w.WriteHeader(http.StatusNoContent)
	return true
}

// checkPost refuses a cross-origin POST from a page whose origin is not allowed. The check is needed because browsers
// send a POST without a preflight, unlike a PUT or a DELETE.
func (o allowedOrigins) checkPost(r *http.Request) error {
	if r.Method != http.MethodPost || o.allow(r) || new(http.CrossOriginProtection).Check(r) == nil {
		return nil
	}
	return apierror.New(protocol.BadRequest,
		fmt.Sprintf("pages of %q may not use this server: add it to the setting origins", r.Header.Get("Origin")))
}
