package clientconn

import (
	"net/http"
	"net/url"
)

// NoProxy is the setting of a proxy with which a client connects directly.
const NoProxy = "none"

// EnvironmentProxy returns the proxy that HTTPS_PROXY and NO_PROXY choose for an address, or nil if there is no valid one.
func EnvironmentProxy(address string) *url.URL {
	proxy, _ := http.ProxyFromEnvironment(&http.Request{URL: &url.URL{Scheme: "https", Host: address}})
	return proxy
}
