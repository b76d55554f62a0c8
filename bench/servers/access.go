package servers

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/certificate"
	"github.com/driftless-raft/driftless/service"
)

// These are the names of the two certificates. Only the servers are operators, since rules don't apply to those.
const serverName, clientName = "server", "application"

// withAccessRules are the systems that tell what rules cost. The first has none, so the ratios leave out the cost of TLS.
func withAccessRules() []system {
	return []system{secured(0), secured(1000), secured(10_000)}
}

// secured is ours with TLS for clients, and with a number of rules.
func secured(rules int) system {
	s := system{name: "driftless, no rules", settings: "as shipped; the client has a certificate, and is no operator"}
	if rules > 0 {
		s.name, s.settings = fmt.Sprintf("driftless, %d rules", rules), "likewise; half of the rules name the client"
	}
	within := func(folder string) accessFolder {
		return accessFolder(filepath.Join(folder, fmt.Sprint("access-", rules)))
	}
	s.prepare = func(c *cluster, folder string) error {
		c.connect = within(folder).connect
		return within(folder).create(rules)
	}
	s.serve = func(node *nodeConfig) (func() error, error) {
		folder := within(filepath.Dir(node.directory))
		own, err := folder.open(serverName)
		if err != nil {
			return nil, err
		}
		c := &service.Config{TLS: own.ServerConfig(), ForwardTLS: own.ClientConfig, Operators: []string{serverName}}
		if rules > 0 {
			c.Access = folder.file("rules")
		}
		return serveDriftlessWith(node, c)
	}
	return s
}

// rulesText returns rules of which half name the client. None of its prefixes covers another, or the server would merge
// them. The first ones cover ten of the load's keys each, so that requests need different rules.
func rulesText(count int) (text []byte) {
	for i := range count / 2 {
		text = fmt.Appendf(text, "%s write key-%05d\nother-%d write other/%d/\n", clientName, i, i, i)
	}
	return text
}

// An accessFolder has the certificates and the rules of one cluster.
type accessFolder string

func (f accessFolder) file(name string) string { return filepath.Join(string(f), name) }

func (f accessFolder) create(rules int) error {
	authority, err := certificate.NewAuthority("bench")
	if err != nil {
		return err
	}
	files := map[string][]byte{"authority": authority.PEM(), "rules": rulesText(rules)}
	for _, name := range []string{serverName, clientName} {
		if files[name], err = authority.Issue(name, "127.0.0.1"); err != nil {
			return err
		}
	}
	err = os.Mkdir(string(f), 0o700)
	for name, text := range files {
		err = errors.Join(err, os.WriteFile(f.file(name), text, 0o600))
	}
	return err
}

func (f accessFolder) open(name string) (*certificate.Reloader, error) {
	files := certificate.Files{Authority: f.file("authority"), Certificate: f.file(name)}
	return certificate.Open(files, func(err error) { fmt.Fprintln(os.Stderr, err) })
}

func (f accessFolder) connect(addresses []string) (store, error) {
	own, err := f.open(clientName)
	if err != nil {
		return nil, err
	}
	c, err := client.New(&client.Config{Servers: addresses, TLS: own.ClientConfig()})
	return driftlessStore{c}, err
}
