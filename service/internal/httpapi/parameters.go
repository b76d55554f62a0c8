package httpapi

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/units"
	"github.com/driftless-raft/driftless/service/internal/apierror"
)

// switches are the parameters that need no value.
var switches = []string{"exact", "follow", "keys", "lease", "progress", "raw"}

// parseSwitch accepts values too, because libraries turn a boolean argument into exact=true, exact=False or exact=0.
func parseSwitch(value string) (bool, error) { return strconv.ParseBool(cmp.Or(value, "true")) }

// isOn reports whether a switch such as ?exact is on, given its values in a query that [route.check] has accepted.
func isOn(values []string) bool {
	if len(values) == 0 {
		return false
	}
	isTrue, _ := parseSwitch(values[0])
	return isTrue
}

// check refuses a request of which a parameter would be ignored or misread. Otherwise a write could lose its condition,
// and a read could return other data than was asked for.
func (route *route) check(r *http.Request) error {
	query, err := url.ParseQuery(r.URL.RawQuery) // Unlike URL.Query, it does not drop the invalid parts.
	if err != nil {
		return apierror.New(protocol.BadRequest, fmt.Sprintf("the query %q can't be parsed: %v", r.URL.RawQuery, err))
	}
	if r.Method == http.MethodGet && r.ContentLength > 0 && r.Header.Get("Content-Type") == "application/x-www-form-urlencoded" {
		return apierror.New(protocol.BadRequest, "a GET takes its parameters from the URL, and not from the body: give curl -G, not -X GET")
	}
	known := strings.Fields(route.parameters + " cluster")
	for _, name := range slices.Sorted(maps.Keys(query)) {
		values := slices.Compact(query[name])
		_, notBoolean := parseSwitch(values[0])
		switch {
		case !slices.Contains(known, name):
			return apierror.New(protocol.BadRequest, fmt.Sprintf("unknown parameter %q, and nothing was done: %s %s takes only %s%s",
				name, route.method, route.path, strings.Join(known, ", "), route.hint))
		case len(values) > 1:
			return apierror.New(protocol.BadRequest, name+" has several values: give one")
		case slices.Contains(switches, name) && notBoolean != nil:
			return apierror.New(protocol.BadRequest, fmt.Sprintf("%s is %q, but must be true, false, 1 or 0, or have no value", name, values[0]))
		}
	}
	return nil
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

// keysOf returns the prefix of a list or watch, and whether ?exact makes it a single key.
func keysOf(query url.Values) (prefix string, isExact bool, err error) {
	prefix, isExact = query.Get("prefix"), isOn(query["exact"])
	if isExact && prefix == "" {
		err = apierror.New(protocol.BadKey, "the key is empty: use ?prefix=KEY&exact")
	}
	return prefix, isExact, err
}

// watchStart returns the revision in ?after=7, or nil for a watch that starts now.
func watchStart(query url.Values) (*uint64, error) {
	// An empty value counts as none, because a loop with after=$last sends it in its first pass.
	if query.Get("after") == "" {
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
	case !query.Has("stale"), strings.EqualFold(bound, "false"):
		return api.Freshness_LINEARIZABLE, 0, nil
	case bound == "", strings.EqualFold(bound, "true"): // Libraries write a boolean argument in this way.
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
