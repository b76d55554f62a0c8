package client

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"

	"github.com/driftless-raft/driftless/internal/clientconn"
)

// A dialer connects to the server at an address.
type dialer func(ctx context.Context, address string) (net.Conn, error)

// dialerFor returns the dialer for [Config.Proxy]. gRPC's own proxy support is of no use here: it is off beside a custom
// dialer, and would send the password of an https proxy in clear text. The dialer is passed through outlast, so that a
// slow name lookup or a slow proxy can serve a later dial.
func dialerFor(direct dialer, setting string, outlast func(dialer) dialer) (dialer, error) {
	proxyFor, advice := clientconn.EnvironmentProxy, " (HTTPS_PROXY names it: to connect directly, add the server's host to NO_PROXY)"
	if setting == clientconn.NoProxy {
		return outlast(direct), nil
	} else if setting != "" {
		proxy, err := url.Parse(setting)
		if err != nil || proxyPorts[proxy.Scheme] == "" || proxy.Host == "" {
			return nil, errors.New("driftless: the proxy must be none, or a URL such as http://proxy.example.com:3128") // the setting may hold a password
		}
		proxyFor, advice = func(string) *url.URL { return proxy }, ""
	}
	dial := outlast(func(ctx context.Context, address string) (net.Conn, error) {
		if proxy := proxyFor(address); proxy != nil {
			return direct.dialThrough(ctx, proxy, address)
		}
		return direct(ctx, address)
	})
	return func(ctx context.Context, address string) (net.Conn, error) {
		connection, err := dial(ctx, address)
		if proxy := proxyFor(address); err != nil && proxy != nil {
			err = fmt.Errorf("the proxy %s does not connect to %s: %w%s", proxy.Host, address, err, advice)
		}
		return connection, err
	}, nil
}

// proxyPorts are the supported schemes of a proxy's URL, with their default ports.
var proxyPorts = map[string]string{"http": "80", "https": "443"}

// dialThrough opens a tunnel by CONNECT (RFC 9110, section 9.3.6).
func (direct dialer) dialThrough(ctx context.Context, proxy *url.URL, address string) (net.Conn, error) {
	if proxyPorts[proxy.Scheme] == "" {
		return nil, fmt.Errorf("its scheme is %s, but only http and https are supported", proxy.Scheme)
	}
	connection, err := direct(ctx, net.JoinHostPort(proxy.Hostname(), cmp.Or(proxy.Port(), proxyPorts[proxy.Scheme])))
	if err != nil {
		return nil, err
	}
	if proxy.Scheme == "https" {
		connection = tls.Client(connection, &tls.Config{ServerName: proxy.Hostname()})
	}
	stop := context.AfterFunc(ctx, func() { _ = connection.Close() })
	request := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: address}, Host: address, Header: http.Header{}}
	if password, _ := proxy.User.Password(); proxy.User != nil {
		request.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(proxy.User.Username()+":"+password)))
	}
	opened := &tunnel{connection, bufio.NewReader(connection)}
	if err = request.Write(connection); err == nil {
		var response *http.Response
		//nolint:bodyclose // the body is the tunnel
		response, err = http.ReadResponse(opened.reader, request)
		if err == nil && response.StatusCode != http.StatusOK {
			err = errors.New(response.Status)
		}
	}
	if !stop() {
		err = context.Cause(ctx)
	}
	if err != nil {
		_ = connection.Close()
		return nil, err
	}
	return opened, nil
}

// A tunnel is a connection whose first bytes may have been read with the proxy's response.
type tunnel struct {
	net.Conn
	reader *bufio.Reader
}

// Read implements [io.Reader].
func (t *tunnel) Read(into []byte) (int, error) { return t.reader.Read(into) }
