package httpapi

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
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

// parameters lists the query parameters of all routes.
var parameters = []string{
	"after", "cluster", "exact", "keys", "lease", "limit", "prefix", "raw", "revision", "sequence", "session", "stale",
}

// safeguardParameter matches the names by which other stores, or a slip, ask for a condition, a session or an expiry.
// They are compared without hyphens and underscores.
var safeguardParameter = regexp.MustCompile(`(?i)^(` +
	`(mod|modify|create|last)?(rev|revision|index)|re[ivso]{4,}ns?|(resource)?version|` +
	`(if|prev|expected)(rev|revision|index|version|value|exists?|notexists?|absent|match|nonematch)?|` +
	`cas|etag|nx|xx|create|overwrite|dryrun|acquire|(cluster|session)(id)?|seq|sequence.*|` +
	`ex|px|ttl.*|expir.*|lease(id)?)$`)

// resemblesSafeguard reports whether a parameter that the gateway does not know is probably meant to limit a change.
// Others, such as the ID of a request, do no harm when they are ignored.
func resemblesSafeguard(name string) bool {
	// A query that was joined or escaped wrongly has names such as "?revision" and "revision=7".
	word, _, _ := strings.Cut(strings.Trim(name, "?[] "), "=")
	return safeguardParameter.MatchString(strings.NewReplacer("-", "", "_", "").Replace(word))
}

// checkParameters refuses queries that can't be parsed: [url.URL.Query] drops the invalid parts, so that a change could be
// made without its condition. For the same reason, it refuses a change with a safeguard that would be ignored.
func checkParameters(r *http.Request) error {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return apierror.New(protocol.BadRequest, fmt.Sprintf("the query %q can't be parsed: %v", r.URL.RawQuery, err))
	}
	// ConditionOf checks revisions.
	for _, name := range []string{"after", "cluster", "prefix", "sequence", "session", "stale"} {
		if len(slices.Compact(query[name])) > 1 {
			return apierror.New(protocol.BadRequest,
				fmt.Sprintf("%s has several values, and only the first would count: give one", name))
		}
	}
	if r.Method == http.MethodGet {
		return nil
	}
	if strings.HasPrefix(r.URL.Path, "/v1/keys/") && (query.Get("lease") != "" || query.Has("prefix")) { // as with etcd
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

// bodyOf reads the body of a request: a value, a command or a query.
func bodyOf(w http.ResponseWriter, r *http.Request, limit int) ([]byte, error) {
	if r.Header.Get("Content-Range") != "" { // RFC 9110, section 14.5
		return nil, apierror.New(protocol.BadRequest, "Content-Range is not supported: send the whole value")
	}
	return readBody(w, r, limit)
}

// readBody reads a body of up to a number of bytes.
func readBody(w http.ResponseWriter, r *http.Request, limit int) ([]byte, error) {
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(gatewayTimeout)) // the context does not end reads
	body, err := io.ReadAll(http.MaxBytesReader(w, cmp.Or[io.ReadCloser](r.Body, http.NoBody), int64(limit)))
	switch {
	case err == nil && (r.ContentLength > 0 && r.ContentLength != int64(len(body)) || len(body) == 0 && len(r.PostForm) > 0):
		return nil, apierror.New(protocol.Internal,
			"nothing was done: a handler in front of Service.Handler has read the body, as FormValue does, and must put it back")
	case err == nil:
		return body, nil
	case len(body) >= limit:
		return nil, apierror.New(protocol.ValueTooLong,
			fmt.Sprintf("the body is longer than %d bytes: split it over several keys or commands", limit))
	}
	return nil, apierror.New(protocol.BadRequest, err.Error())
}

// sessionOf returns the session of a change, by ?session=ID&sequence=NUMBER, or nil if it has none.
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

// conditionOf returns the revision that the key's item must have: by ?revision=7 or If-Match: 7. With ?revision=0 or
// If-None-Match: * there must be no item. An empty revision is refused: a script has probably lost its number.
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

// startParameter matches what may be meant as the start of a watch, such as startRevision or waitIndex.
var startParameter = regexp.MustCompile(`(?i)^(after|from|since|start|resourceVersion|(after|from|last|since|start|wait)?[-_]?(index|rev|revision))$`)

// watchStart returns the revision of ?after=7, or nil for a watch that starts now. It refuses a revision under a
// name that other stores use, and a form, which may hold one: the watch would silently miss the changes since then.
func watchStart(r *http.Request) (*uint64, error) {
	query := r.URL.Query()
	if query.Get("after") == "" { // it is empty in the first pass of a loop with after=$last, which works with 0.6.0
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

// freshnessOf returns how recent a read must be: by ?stale, ?stale=5s or ?lease.
func freshnessOf(r *http.Request) (api.Freshness, uint32, error) {
	query := r.URL.Query()
	switch bound := query.Get("stale"); {
	case query.Has("lease"):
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
