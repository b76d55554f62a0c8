package soak

import (
	"crypto/tls"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
)

// A connection is a Go client, with the addresses and certificates that it was given.
type connection struct {
	*client.Client
	servers  []string
	security *tls.Config
}

// connection returns the connection for the operator's own requests. Any goroutine may call it.
func (r *run) connection() *connection { return r.connections[0].Load() }

// keyValue returns the API of one server, whose requests are neither repeated nor redirected.
func (r *run) keyValue(n *node) api.KeyValueClient {
	direct, err := r.connection().At(n.ClientAddress)
	r.must(err)
	return api.NewKeyValueClient(direct)
}

func (r *run) clientAddresses() (addresses []string) {
	for _, n := range r.members {
		addresses = append(addresses, n.ClientAddress)
	}
	return addresses
}

// connect gives the operator and the clients the present addresses and certificates.
func (r *run) connect() {
	known := r.clientContext()
	add := []string{"context", "add", "soak", "--ca", known.CA, "--certificate", known.Certificate}
	_, err := r.operator.Run(r.ctx, append(add, known.Servers...)...)
	r.must(err)
	for i := range r.connections {
		r.reconnect(i)
	}
}

// reconnect replaces one connection, which ends its requests and its watch.
func (r *run) reconnect(index int) {
	if previous := r.connections[index].Swap(r.newConnection()); previous != nil {
		r.must(previous.Close())
	}
}

func (r *run) newConnection() *connection {
	known := r.clientContext()
	security, err := known.TLS()
	r.must(err)
	c, err := client.New(&client.Config{Servers: known.Servers, TLS: security, Proxy: "none"})
	r.must(err)
	return &connection{c, known.Servers, security}
}
