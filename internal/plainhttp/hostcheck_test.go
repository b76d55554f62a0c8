package plainhttp

import (
	"net/http"
	"net/url"
	"testing"
)

func TestOnlyLocalAndAllowedNamesReachAPlaintextPort(t *testing.T) {
	for host, allowed := range map[string]bool{
		"": true, "localhost": true, "LOCALHOST.:7400": true, "a.localhost:1": true, "127.0.0.1:7400": true, "[::1]:7400": true, "[::1]": true,
		"10.0.0.1": true, "store.example:443": true, "Store.Example": true,
		"other.example": false, "localhost.example:7400": false, "127.0.0.1.example": false, "a.store.example": false,
		"upstream": true, "host.docker.internal:7400": true, "a.svc.cluster.local": true,
		"a.notlocalhost": false, "internal.example": false,
	} {
		if err := CheckHost([]string{"store.example"}, requestFor(host, "/v1/keys/a")); (err == nil) != allowed {
			t.Errorf("%q: got %v, want it to be allowed: %v", host, err, allowed)
		}
		if err := CheckHost([]string{"*"}, requestFor(host, "/v1/keys/a")); err != nil {
			t.Errorf("with all names allowed: %v", err)
		}
	}
}

func requestFor(host, path string) *http.Request {
	return &http.Request{Host: host, URL: &url.URL{Path: path}, Header: http.Header{}}
}

func TestHealthChecksAndProxiesMayUseAnyName(t *testing.T) {
	for _, c := range []struct {
		path, header string
		admitted     bool
	}{
		{path: "/health", admitted: true},
		{path: "/readyz", admitted: true},
		{path: "/v1/keys/a", header: "Via", admitted: true},
		{path: "/v1/keys/a", header: "X-Forwarded-For"},
		{path: "/v1/keys/health"},
	} {
		r := requestFor("other.example", c.path)
		r.Header.Set(c.header, "1.1 proxy")
		if err := CheckHost(nil, r); (err == nil) != c.admitted {
			t.Errorf("got %v, want %+v", err, c)
		}
	}
}

func TestNamesThatCannotMatchAreRefused(t *testing.T) {
	for name, valid := range map[string]bool{"a.example": true, "*": true, "": false, "https://a.example": false, "*.example": false, "a:1": false} {
		if err := ValidateHosts([]string{name}); (err == nil) != valid {
			t.Errorf("%q: %v", name, err)
		}
	}
}

func TestOriginsThatNoBrowserSendsAreRefused(t *testing.T) {
	if err := ValidateOrigins([]string{"*", "https://example.com", "http://[::1]:8080"}); err != nil {
		t.Error(err)
	}
	for _, origin := range []string{"", "example.com", "https://example.com/", "https://Example.com", "https://*.example.com", "null"} {
		if ValidateOrigins([]string{origin}) == nil {
			t.Errorf("%q is accepted", origin)
		}
	}
}
