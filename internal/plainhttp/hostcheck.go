package plainhttp

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"
)

// This file protects plaintext HTTP ports from DNS rebinding: a web site can point its own name to any address that
// a browser reaches, and the browser then lets its pages use the port. Such requests name the site in their Host header.

// ValidateHosts returns an error for an allowed name that no request would match.
func ValidateHosts(allowed []string) error {
	for _, name := range allowed {
		if name != "*" && (name == "" || strings.ContainsAny(name, "/* ") || strings.Count(name, ":") == 1) {
			return fmt.Errorf("%q is not a host name: give one without a scheme and a port, as in store.example.com, or * for all", name)
		}
	}
	return nil
}

// healthChecks are the paths that tell only whether a server is well, and that load balancers ask under any name.
var healthChecks = []string{"/health", "/livez", "/readyz", "/startupz"}

// CheckHost returns an error if a request that came to a listener without TLS must be refused because of its Host header.
// That is so only if a web site's page could have sent it. An allowed name may have a port, which is ignored.
func CheckHost(allowed []string, r *http.Request) error {
	name := nameOf(r.Host)
	fromProxy := r.Header.Get("Via") != "" // Browsers forbid pages to set it, unlike X-Forwarded-For.
	if isPrivate(name) || fromProxy || slices.Contains(healthChecks, r.URL.Path) ||
		slices.ContainsFunc(allowed, func(a string) bool { return a == "*" || nameOf(a) == name }) {
		return nil
	}
	return fmt.Errorf("requests for the host %q are refused on a plaintext port: if your clients or a reverse proxy use it, add that name to the setting hosts", name)
}

// isPrivate reports whether a name can't be that of a stranger's web site: it is an IP address, this machine's own, or
// one that the public DNS does not supply.
func isPrivate(name string) bool {
	if _, err := netip.ParseAddr(name); err == nil || !strings.Contains(name, ".") {
		return true
	}
	if strings.HasSuffix(name, ".localhost") || strings.HasSuffix(name, ".internal") ||
		strings.HasSuffix(name, ".cluster.local") {
		return true
	}
	own, err := os.Hostname()
	return err == nil && name == nameOf(own)
}

func nameOf(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
}

// ValidateOrigins returns an error for an allowed web origin that no browser would ever send.
func ValidateOrigins(allowed []string) error {
	for _, origin := range allowed {
		parsed, err := url.Parse(origin)
		if origin != "*" && (err != nil || parsed.Host == "" || origin != strings.ToLower(parsed.Scheme+"://"+parsed.Host) || strings.Contains(origin, "*")) {
			return fmt.Errorf("%q is not a web origin: give a scheme and a host in lower case, without a path, as in https://example.com, or * for all", origin)
		}
	}
	return nil
}
