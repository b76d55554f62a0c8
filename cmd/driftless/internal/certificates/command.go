// Package certificates is `driftless certificates`, and the check of the certificates that a server or a client uses.
package certificates

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/certificate"
	"github.com/driftless-raft/driftless/internal/contexts"
	"github.com/driftless-raft/driftless/internal/userfile"
)

// Command is `driftless certificates`.
type Command struct {
	Dir      string         `default:"certificates" placeholder:"DIR" help:"Directory for the CAs and certificates (default: ${default})."`
	Server   []string       `sep:"none" placeholder:"HOST,HOST" help:"DNS names and IP addresses of one server. Repeat the flag for each server."`
	Client   []string       `sep:"none" placeholder:"NAME" help:"Name of a client. Repeat the flag for each client."`
	Renew    bool           `help:"Rotate the server and client certificates: reissue them with the same names, CAs and lifetimes."`
	ValidFor *time.Duration `placeholder:"TIME" help:"Certificate lifetime (default: one year, or the previous lifetime with --renew). A certificate never outlives its CA, which lasts ten years."`
	JSON     bool           `help:"Print one JSON object instead of text."`
}

// Help returns the long description for `driftless certificates --help`.
func (Command) Help() string {
	return `The first run creates two certificate authorities (CAs), one for client connections and one for peers.
They are never overwritten. Keep their private keys, ca.key and peer-ca.key, off the servers.

Copy DIR/servers/HOST to each server, and DIR/clients/NAME to each client. Each certificate file also
contains its private key. All server certificates carry the name driftless-server.`
}

// ServerCommonName is the common name in the certificates of all servers, so that one entry in the "operators" setting
// can name all of them.
const ServerCommonName = "driftless-server"

var dnsName = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9.-]{0,251}[A-Za-z0-9])?$`)

// Validate is called by kong.
func (c *Command) Validate() error {
	switch {
	case c.Dir == "":
		return errors.New("--dir is empty")
	case len(c.Server)+len(c.Client) == 0 && !c.Renew:
		return errors.New("specify which certificates to issue, as in --server 10.0.0.1 --server 10.0.0.2 --server 10.0.0.3 --client admin, or give --renew")
	case c.ValidFor != nil && *c.ValidFor < time.Second:
		return fmt.Errorf("--valid-for is %v, and must be at least a second", *c.ValidFor)
	}
	for _, hosts := range c.Server {
		for _, host := range cli.SplitList(hosts) {
			if net.ParseIP(host) == nil && (!dnsName.MatchString(host) || strings.Contains(host, "..")) {
				return fmt.Errorf("--server has %q, which must be a DNS name or an IP address, without a port", host)
			}
		}
	}
	for _, name := range c.Client {
		if !contexts.Names.MatchString(name) || name == ServerCommonName {
			return fmt.Errorf("--client is %q: use up to 64 letters, digits, dots, dashes and underscores, beginning with a letter or digit, and not %s", name, ServerCommonName)
		}
	}
	return nil
}

// A certificatesResult is the output of `certificates`.
type certificatesResult struct {
	Certificates []issuedCertificate `json:"certificates"` // the certificates that were written
}

type issuedCertificate struct {
	File    string `json:"file"`    // holds the certificate and its key
	Expires string `json:"expires"` // the expiry time in RFC 3339 format
}

// WriteText writes the result for people.
func (r *certificatesResult) WriteText(out io.Writer) {
	for _, one := range r.Certificates {
		fmt.Fprintf(out, "%s is valid until %s\n", one.File, one.Expires)
	}
}

// A certificateRequest describes a certificate to issue.
type certificateRequest struct {
	file, authority, name string
	hosts                 []string // hosts is empty for a client.
}

// Run issues the certificates.
func (c *Command) Run(s cli.Streams) error {
	orders, err := c.requests()
	if err != nil {
		return s.Fail(cli.ExitUsage, err)
	}
	authorities, isFirst := map[string]*certificate.Authority{}, !cli.Exists(filepath.Join(c.Dir, "ca.key"))
	for _, name := range []string{"ca", "peer-ca"} {
		authorities[name], err = c.authority(name)
		if err != nil {
			return s.Fail(cli.ExitRefused, err)
		}
	}
	if isFirst {
		fmt.Fprintf(s.Err, "driftless: created new CAs in %s; for an existing cluster, specify its directory with --dir\n",
			c.Dir)
	}
	result := &certificatesResult{}
	for i := range orders {
		issued, err := c.issue(authorities[orders[i].authority], &orders[i])
		if err != nil && i == 0 {
			return s.Fail(cli.ExitRefused, err)
		}
		if err != nil {
			return s.Fail(cli.ExitUnknown, fmt.Errorf("only some certificates were written: %w; run the same command again", err))
		}
		result.Certificates = append(result.Certificates, issued)
	}
	return s.Print(c.JSON, result)
}

// requests returns the certificates that the flags name and, with --renew, the others in the directory.
func (c *Command) requests() (orders []certificateRequest, err error) {
	for _, list := range c.Server {
		hosts := cli.SplitList(list)
		directory := filepath.Join(c.Dir, "servers", strings.ReplaceAll(hosts[0], ":", "_")) // Windows allows no colons
		orders = append(orders,
			certificateRequest{filepath.Join(directory, "server.pem"), "ca", ServerCommonName, hosts},
			certificateRequest{filepath.Join(directory, "peer.pem"), "peer-ca", ServerCommonName, hosts})
	}
	for _, name := range c.Client {
		orders = append(orders, certificateRequest{filepath.Join(c.Dir, "clients", name, "client.pem"), "ca", name, nil})
	}
	if !c.Renew {
		return orders, nil
	}
	for _, file := range c.issued() {
		if slices.ContainsFunc(orders, func(o certificateRequest) bool { return o.file == file }) {
			continue
		}
		old, err := userfile.ReadKeyPair(file, file)
		if err != nil {
			return nil, fmt.Errorf("%s can't be renewed: %w; name it with --server or --client", file, err)
		}
		order := certificateRequest{file, "ca", old.Leaf.Subject.CommonName, old.Leaf.DNSNames}
		if filepath.Base(file) == "peer.pem" {
			order.authority = "peer-ca"
		}
		for _, ip := range old.Leaf.IPAddresses {
			order.hosts = append(order.hosts, ip.String())
		}
		orders = append(orders, order)
	}
	if len(orders) == 0 {
		return nil, fmt.Errorf("%s has no certificates to renew: name their directory with --dir", c.Dir)
	}
	return orders, nil
}

// issued returns the files of the certificates in the directory.
func (c *Command) issued() (files []string) {
	for _, pattern := range []string{"servers/*/server.pem", "servers/*/peer.pem", "clients/*/client.pem"} {
		found, _ := fs.Glob(os.DirFS(c.Dir), pattern) // fails only for a malformed pattern
		for _, name := range found {
			files = append(files, filepath.Join(c.Dir, name))
		}
	}
	return files
}

// authority loads the named CA. It creates a new CA only if nothing in the directory can depend on an earlier CA.
func (c *Command) authority(name string) (*certificate.Authority, error) {
	public, secret := filepath.Join(c.Dir, name+".pem"), filepath.Join(c.Dir, name+".key")
	if cli.Exists(public) || cli.Exists(secret) || len(c.issued()) > 0 {
		authority, err := certificate.LoadAuthority(public, secret)
		if err != nil {
			return nil, fmt.Errorf("%w; restore its files, or create new CAs in another --dir", err)
		}
		return authority, nil
	}
	authority, err := certificate.NewAuthority("driftless " + name)
	if err != nil {
		return nil, err
	}
	key, err := authority.KeyPEM()
	if err == nil {
		err = userfile.Create(secret, key)
	}
	if err == nil {
		err = userfile.Create(public, authority.PEM())
	}
	return authority, err
}

// defaultLifetime is that of a new certificate.
const defaultLifetime = 365 * 24 * time.Hour

// lifetimeFor returns how long the next certificate in a file is valid. A renewal keeps the lifetime, because a short
// one limits the access of its holder.
func (c *Command) lifetimeFor(file string) time.Duration {
	if c.ValidFor != nil {
		return *c.ValidFor
	}
	old, err := userfile.ReadKeyPair(file, file)
	if !c.Renew || err != nil {
		return defaultLifetime
	}
	return certificate.Lifetime(old.Leaf)
}

// issue writes a certificate, and a copy of its authority's certificate beside it.
func (c *Command) issue(authority *certificate.Authority, order *certificateRequest) (issuedCertificate, error) {
	uses := []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	if len(order.hosts) > 0 {
		uses = append(uses, x509.ExtKeyUsageServerAuth)
	}
	text, err := authority.IssueFor(c.lifetimeFor(order.file), uses, order.name, order.hosts...)
	if err != nil {
		return issuedCertificate{}, err
	}
	pair, err := tls.X509KeyPair(text, text)
	if err != nil {
		return issuedCertificate{}, err
	}
	// The file may also list an earlier CA.
	trusted, err := userfile.ReadText(filepath.Join(c.Dir, order.authority+".pem"))
	if err == nil {
		err = userfile.Replace(filepath.Join(filepath.Dir(order.file), order.authority+".pem"), trusted)
	}
	if err == nil {
		err = userfile.Replace(order.file, text)
	}
	return issuedCertificate{order.file, pair.Leaf.NotAfter.UTC().Format(time.RFC3339)}, err
}
