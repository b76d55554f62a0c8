package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/units"
	"github.com/driftless-raft/driftless/service/internal/apierror"
)

// parameters lists the query parameters that the gateway knows, so that [checkParameters] never takes one of them for a
// mistaken safeguard. It omits "follow" and "progress", which only streams have.
var parameters = []string{
	"after", "cluster", "exact", "keys", "lease", "limit", "prefix", "raw", "revision", "sequence", "session", "stale",
}

// safeguardParameter matches the names that a client might use for a safeguard, which is a condition, a session or an
// expiry. They are the names that other stores use, and likely misspellings. Hyphens and underscores are removed from a
// name before it is matched.
var safeguardParameter = regexp.MustCompile(`(?i)^(` +
	`(mod|modify|create|last)?(rev|revision|index)|re[ivso]{4,}ns?|(resource)?version|` +
	`(if|prev|expected)(rev|revision|index|version|value|exists?|notexists?|absent|match|nonematch)?|` +
	`cas|etag|nx|xx|create|overwrite|dryrun|acquire|(cluster|session)(id)?|seq|sequence.*|` +
	`ex|px|ttl.*|expir.*|lease(id)?)$`)

// resemblesSafeguard reports whether a parameter that the gateway does not know is probably meant to restrict a write.
// Other unknown parameters, such as a request ID, do no harm when they are ignored.
func resemblesSafeguard(name string) bool {
	// A query string that was joined or escaped wrongly has names such as "?revision" and "revision=7".
	word, _, _ := strings.Cut(strings.Trim(name, "?[] "), "=")
	return safeguardParameter.MatchString(strings.NewReplacer("-", "", "_", "").Replace(word))
}

// isOn reports whether a switch such as ?exact is on, given its values in the query. A switch needs no value, and is off
// if its value means false, because libraries turn a boolean argument into exact=false, exact=False or exact=0.
func isOn(values []string) bool {
	if len(values) == 0 {
		return false
	}
	isTrue, err := strconv.ParseBool(values[0])
	return isTrue || err != nil
}

// checkParameters refuses a query string of which an important part would be ignored, so that a write is never made
// without its condition. That is the case if the string can't be parsed, because [url.URL.Query] drops the invalid
// parts, if a parameter has conflicting values, or if a request other than a GET has an unknown safeguard.
func checkParameters(r *http.Request) error {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return apierror.New(protocol.BadRequest, fmt.Sprintf("the query %q can't be parsed: %v", r.URL.RawQuery, err))
	}
	// The parameter "revision" is not listed, because conditionOf checks it.
	for _, name := range []string{"after", "cluster", "prefix", "sequence", "session", "stale"} {
		if len(slices.Compact(query[name])) > 1 {
			return apierror.New(protocol.BadRequest,
				fmt.Sprintf("%s has several values, and only the first would count: give one", name))
		}
	}
	if r.Method == http.MethodGet {
		return nil
	}
	// A user of etcd may expect these parameters to attach a lease to the key, or to delete a whole prefix.
	if strings.HasPrefix(r.URL.Path, "/v1/keys/") && (query.Get("lease") != "" || query.Has("prefix")) {
		return apierror.New(protocol.BadRequest,
			"nothing was changed: prefix and lease are not supported: a write concerns one key, and only /v1/transact lets keys expire")
	}
	for name := range query {
		if !slices.Contains(parameters, name) && resemblesSafeguard(name) {
			return apierror.New(protocol.BadRequest,
				fmt.Sprintf("unknown parameter %q, and nothing was changed: a condition is ?revision=NUMBER, "+
					"and /v1/transact lets keys expire", name))
		}
	}
	return nil
}

// bodyOf reads the body of a request, such as a value, a command or a query, of up to limit bytes. It refuses a partial
// body, which would be mistaken for the whole.
func bodyOf(w http.ResponseWriter, r *http.Request, limit int) ([]byte, error) {
	// RFC 9110, section 14.5, asks a server that does not support partial PUT to refuse this header with status 400.
	if r.Header.Get("Content-Range") != "" {
		return nil, apierror.New(protocol.BadRequest, "Content-Range is not supported: send the whole value")
	}
	return readBody(w, r, limit)
}

// readBody reads a body of up to limit bytes. For a longer body, it fails with VALUE_TOO_LONG. It also fails if a
// handler in front of the gateway has consumed the body, which would otherwise be taken for an empty value.
func readBody(w http.ResponseWriter, r *http.Request, limit int) ([]byte, error) {
	// The read needs its own deadline, because the end of a context does not interrupt it.
	controller := http.NewResponseController(w)
	_ = controller.SetReadDeadline(time.Now().Add(gatewayTimeout))
	body, err := io.ReadAll(http.MaxBytesReader(w, cmp.Or[io.ReadCloser](r.Body, http.NoBody), int64(limit)))
	// Once the body is complete, net/http reads on to notice a client that leaves. If that read timed out, it would
	// cancel all later requests on the connection. After an error the deadline stays, because net/http then waits for
	// the rest of the body.
	if err == nil {
		_ = controller.SetReadDeadline(time.Time{})
	}
	switch {
	case err == nil && (r.ContentLength > 0 && r.ContentLength != int64(len(body)) || len(body) == 0 && len(r.PostForm) > 0):
		return nil, apierror.New(protocol.Internal,
			"nothing was done: a handler in front of Service.Handler has read the body, as FormValue does, and must put it back")
	case err == nil:
		return body, nil
	case len(body) >= limit:
		return nil, apierror.New(protocol.ValueTooLong,
			fmt.Sprintf("the body is longer than %d bytes: split it over several keys or commands", limit))
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, apierror.New(protocol.TimedOut, fmt.Sprintf("nothing was done: the body has not arrived within %v", gatewayTimeout))
	}
	return nil, apierror.New(protocol.BadRequest, err.Error())
}

// sessionOf returns the session that a write names by ?session=ID&sequence=NUMBER, or nil if it names none.
func sessionOf(r *http.Request) (*api.Session, error) {
	query := r.URL.Query()
	if !query.Has("session") && !query.Has("sequence") {
		return nil, nil
	}
	id, badID := strconv.ParseUint(query.Get("session"), 10, 64)
	sequence, badSequence := strconv.ParseUint(query.Get("sequence"), 10, 64)
	if badID != nil || badSequence != nil {
		return nil, apierror.New(protocol.BadRequest,
			fmt.Sprintf("session is %q and sequence is %q, but both must be numbers", query.Get("session"),
				query.Get("sequence")))
	}
	return &api.Session{Id: id, Sequence: sequence}, nil
}

// conditionOf returns the revision that a write requires its key to have, and whether the write has such a condition.
// The condition is given as ?revision=7 or If-Match: 7. With ?revision=0 or If-None-Match: *, the key must not exist.
// An empty revision is refused, because it probably comes from a script that has lost its number.
func conditionOf(r *http.Request) (expected uint64, conditional bool, err error) {
	revisions := slices.Clone(r.URL.Query()["revision"])
	for _, match := range r.Header["If-Match"] {
		revisions = append(revisions, strings.Trim(match, `"`))
	}
	for _, none := range r.Header["If-None-Match"] {
		if none != "*" {
			return 0, false, apierror.New(protocol.BadRequest, fmt.Sprintf("If-None-Match is %q, but can only be *", none))
		}
		revisions = append(revisions, "0")
	}
	if len(revisions) == 0 {
		return 0, false, nil
	}
	for _, other := range revisions[1:] {
		if other != revisions[0] {
			return 0, false, apierror.New(protocol.BadRequest, fmt.Sprintf("revisions %q and %q are both demanded",
				revisions[0], other))
		}
	}
	expected, err = strconv.ParseUint(revisions[0], 10, 64)
	if err != nil {
		return 0, false, apierror.New(protocol.BadRequest, fmt.Sprintf("%q is not a revision", revisions[0]))
	}
	return expected, true, nil
}

// startParameter matches the names that may be meant to give the start of a watch, such as startRevision or waitIndex.
var startParameter = regexp.MustCompile(`(?i)^(after|from|since|start|resourceVersion|(after|from|last|since|start|wait)?[-_]?(index|rev|revision))$`)

// watchStart returns the revision in ?after=7, or nil for a watch that starts now. If there is no such revision, it
// refuses a parameter with a name that other stores use for it, and a form in the body, which may hold a revision. Such
// a watch would otherwise silently miss the changes since the intended revision.
func watchStart(r *http.Request) (*uint64, error) {
	query := r.URL.Query()
	// An empty value counts as none, because a loop with after=$last sends it in its first pass.
	if query.Get("after") == "" {
		if r.ContentLength > 0 && r.Header.Get("Content-Type") == "application/x-www-form-urlencoded" {
			return nil, apierror.New(protocol.BadRequest,
				"a watch takes its parameters from the URL, as in ?after=REVISION, and not from the body: give curl -G, not -X GET")
		}
		for _, name := range slices.Sorted(maps.Keys(query)) {
			if name != "after" && startParameter.MatchString(name) {
				return nil, apierror.New(protocol.BadRequest,
					fmt.Sprintf("a watch has no parameter %q: it starts by ?after=REVISION", name))
			}
		}
		return nil, nil
	}
	revision, err := strconv.ParseUint(query.Get("after"), 10, 64)
	if err != nil {
		return nil, apierror.New(protocol.BadRequest, fmt.Sprintf("after is %q, but must be a revision", query.Get("after")))
	}
	return &revision, nil
}

// freshnessOf returns the read consistency that a request selects by ?stale, ?stale=5s or ?lease, and the staleness
// bound in milliseconds, or 0 for none. The default is a linearizable read.
func freshnessOf(r *http.Request) (api.Freshness, uint32, error) {
	query := r.URL.Query()
	switch bound := query.Get("stale"); {
	case isOn(query["lease"]):
		return api.Freshness_LEASE, 0, nil
	case !query.Has("stale"):
		return api.Freshness_LINEARIZABLE, 0, nil
	case bound == "":
		return api.Freshness_STALE, 0, nil
	default:
		staleness, err := units.ParseDuration(bound)
		if err != nil || staleness < time.Millisecond || staleness > 24*time.Hour {
			return 0, 0, apierror.New(protocol.BadRequest,
				fmt.Sprintf("stale is %q, but must be a time such as 500ms or 5s, up to 24h", bound))
		}
		return api.Freshness_STALE, uint32(staleness.Milliseconds()), nil
	}
}
