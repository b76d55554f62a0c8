package client

import (
	"bufio"
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/internal/clientconn"
)

// A dialer connects to the server at an address.
type dialer func(ctx context.Context, address string) (net.Conn, error)

// dialers are the two ways to a server.
type dialers struct{ direct, tunnel dialer }

// dialerFor returns the dialer for [Config.Proxy]. gRPC's own uses the environment's proxy or none, and can't try both.
// Each way is passed through outlast, so that a slow name lookup or a slow proxy can serve a later dial.
func dialerFor(direct dialer, setting string, outlast func(dialer) dialer) (dialer, error) {
	switch setting {
	case "":
		return dialers{outlast(direct), outlast(func(ctx context.Context, address string) (net.Conn, error) {
			return direct.dialThrough(ctx, clientconn.EnvironmentProxy(address), address)
		})}.dialByEnvironment, nil
	case clientconn.NoProxy:
		return outlast(direct), nil
	}
	proxy, err := url.Parse(setting)
	if err != nil || proxy.Scheme != "http" || proxy.Host == "" {
		return nil, errors.New("driftless: the proxy must be none, or a URL such as http://proxy.example.com:3128") // the setting may hold a password
	}
	tunnel := outlast(func(ctx context.Context, address string) (net.Conn, error) {
		return direct.dialThrough(ctx, proxy, address)
	})
	return func(ctx context.Context, address string) (net.Conn, error) {
		connection, err := tunnel(ctx, address)
		return connection, nameProxy(ctx, proxy, address, err)
	}, nil
}

// nameProxy says who is late if a tunnel is still being opened when the time of its dial is up.
func nameProxy(ctx context.Context, proxy *url.URL, address string, err error) error {
	if err != nil && ctx.Err() != nil && !strings.Contains(err.Error(), "the proxy "+proxy.Host) {
		return fmt.Errorf("the proxy %s does not connect to %s: %w", proxy.Host, address, context.Cause(ctx))
	}
	return err
}

// dialByEnvironment uses the proxy of HTTPS_PROXY, and connects directly if that fails or is silent for three quarters of the
// time: most such proxies are meant for the internet.
func (d dialers) dialByEnvironment(ctx context.Context, address string) (net.Conn, error) {
	proxy := clientconn.EnvironmentProxy(address)
	if proxy == nil {
		return d.direct(ctx, address)
	}
	return d.dialThroughOrDirectly(ctx, proxy, address)
}

func (d dialers) dialThroughOrDirectly(ctx context.Context, proxy *url.URL, address string) (net.Conn, error) {
	limited := ctx
	if deadline, is := ctx.Deadline(); is {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, time.Until(deadline)/4*3)
		defer cancel()
	}
	connection, proxyErr := d.tunnel(limited, address)
	if proxyErr == nil {
		return connection, nil
	}
	proxyErr = nameProxy(limited, proxy, address, proxyErr)
	connection, err := d.direct(ctx, address)
	if err != nil {
		return nil, fmt.Errorf("%w; and by HTTPS_PROXY, %w", err, proxyErr)
	}
	return connection, nil
}

// dialThrough opens a tunnel by CONNECT (RFC 9110, section 9.3.6).
func (direct dialer) dialThrough(ctx context.Context, proxy *url.URL, address string) (net.Conn, error) {
	connection, err := direct(ctx, net.JoinHostPort(proxy.Hostname(), cmp.Or(proxy.Port(), "443"))) // gRPC's default port
	if err != nil {
		return nil, fmt.Errorf("the proxy %s can't be reached: %w", proxy.Host, err)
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
		return nil, fmt.Errorf("the proxy %s does not connect to %s: %w", proxy.Host, address, err)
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
