package kubernetes

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/certificates"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/certificate"
)

const (
	// secretLifetime outlasts any cluster. A shorter lifetime would stop the cluster as soon as a renewal is missed, or
	// an application does not reload its files. It would also gain little, because whoever can read these Secrets can
	// read the CA's key beside them.
	secretLifetime = 100 * 365 * 24 * time.Hour
	// caLabel is on all issued Secrets, so that a rotation can delete them together. They must not have the chart's
	// labels, because Argo CD prunes objects that have those labels but are not among the manifests.
	caLabel        = "driftless/ca"
	secretsTimeout = time.Minute
)

// SecretsCommand is `driftless cluster issue-secrets`.
type SecretsCommand struct {
	CASecret     string            `required:"" name:"ca-secret" placeholder:"SECRET" help:"Secret for the CA of the servers and the applications."`
	ServerSecret string            `required:"" placeholder:"SECRET" help:"Secret for the certificate of the servers' client port."`
	ServerHosts  []string          `required:"" placeholder:"HOST,HOST" help:"DNS names and IP addresses in that certificate."`
	PeerSecret   string            `required:"" placeholder:"SECRET" help:"Secret for the certificate of the servers' peer port."`
	PeerName     string            `required:"" placeholder:"NAME" help:"DNS name in that certificate."`
	Application  map[string]string `placeholder:"SECRET=NAME" help:"Secret and name of an application's certificate. Repeat the flag for each application."`
}

// secretFiles is the content of a Secret, by file name.
type secretFiles map[string][]byte

type secret struct {
	name  string
	files secretFiles
}

// Run creates the Secrets that are missing. It never changes a Secret.
func (c *SecretsCommand) Run(s cli.Streams) error {
	k, err := connectToKubernetes()
	if err != nil {
		return s.Fail(cli.ExitUsage, err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), secretsTimeout)
	defer cancel()
	existing := map[string]secretFiles{}
	for _, name := range append(c.signedByCA(), c.PeerSecret, c.CASecret) {
		if existing[name], err = k.secret(ctx, name); err != nil {
			return s.Fail(cli.ExitFailed, err)
		}
	}
	missing, err := c.issueMissing(existing)
	if err != nil {
		return s.Fail(cli.ExitRefused, err)
	}
	for _, one := range missing {
		if err := k.createSecret(ctx, one, map[string]string{caLabel: c.CASecret}); err != nil {
			return s.Fail(cli.ExitFailed, err)
		}
		fmt.Fprintln(s.Err, "created the Secret", one.name)
	}
	return nil
}

// signedByCA returns the names of the Secrets whose certificates the CA in CASecret signs.
func (c *SecretsCommand) signedByCA() []string {
	return append([]string{c.ServerSecret}, slices.Sorted(maps.Keys(c.Application))...)
}

// issueMissing returns the Secrets to create, in order. The CA comes before the certificates that it has signed, so that
// the next run can continue wherever this run is interrupted.
func (c *SecretsCommand) issueMissing(existing map[string]secretFiles) (missing []secret, err error) {
	both := []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth}
	if existing[c.PeerSecret] == nil {
		// All peers share one certificate, so the key of their CA is not kept, and nobody can issue a second one.
		ca, err := certificate.NewAuthorityFor(secretLifetime, "driftless peer-ca")
		if err != nil {
			return nil, err
		}
		files, err := issue(ca, both, certificates.ServerCommonName, c.PeerName)
		if err != nil {
			return nil, err
		}
		missing = append(missing, secret{c.PeerSecret, files})
	}

	wanted := slices.DeleteFunc(c.signedByCA(), func(name string) bool { return existing[name] != nil })
	if len(wanted) == 0 {
		return missing, nil
	}
	ofCA := existing[c.CASecret]
	if ofCA == nil {
		if kept := slices.DeleteFunc(c.signedByCA(), func(name string) bool { return existing[name] == nil }); len(kept) > 0 {
			return nil, fmt.Errorf("the Secret %s is missing, and a new CA would not fit the certificates in %v: "+
				"restore that Secret, or delete these Secrets too in order to replace all certificates", c.CASecret, kept)
		}
		if ofCA, err = newCA(); err != nil {
			return nil, err
		}
		missing = append(missing, secret{c.CASecret, ofCA})
	}
	pair, err := tls.X509KeyPair(ofCA["tls.crt"], ofCA["tls.key"])
	if err != nil {
		return nil, fmt.Errorf("the CA in the Secret %s can't be read: %w", c.CASecret, err)
	}
	ca, err := certificate.AuthorityOf(&pair, "tls.crt in the Secret "+c.CASecret)
	if err != nil {
		return nil, err
	}
	for _, name := range wanted {
		var files secretFiles
		if name == c.ServerSecret {
			files, err = issue(ca, both, certificates.ServerCommonName, c.ServerHosts...)
		} else {
			files, err = issue(ca, []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}, c.Application[name])
		}
		if err != nil {
			return nil, err
		}
		missing = append(missing, secret{name, files})
	}
	return missing, nil
}

func newCA() (secretFiles, error) {
	ca, err := certificate.NewAuthorityFor(secretLifetime, "driftless ca")
	if err != nil {
		return nil, err
	}
	key, err := ca.KeyPEM()
	return secretFiles{"tls.crt": ca.PEM(), "tls.key": key}, err
}

// issue returns a new certificate in the files that cert-manager would write.
func issue(ca *certificate.Authority, uses []x509.ExtKeyUsage, name string, hosts ...string) (secretFiles, error) {
	text, err := ca.IssueFor(secretLifetime, uses, name, hosts...)
	if err != nil {
		return nil, err
	}
	own, key := pem.Decode(text)
	return secretFiles{"ca.crt": ca.PEM(), "tls.crt": pem.EncodeToMemory(own), "tls.key": key}, nil
}
