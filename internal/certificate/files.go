package certificate

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/driftless-raft/driftless/internal/access"
	"github.com/driftless-raft/driftless/internal/logging"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/userfile"
)

// Files are the paths of a certificate, its private key, and the trusted certificate authorities (CAs).
type Files struct {
	// Authority is the path of the CA certificates that the other side is checked against.
	Authority string
	// Certificate is the path of the certificate to present, and Key that of its private key. If Key is empty, the key
	// is in the certificate's file.
	Certificate, Key string
	// Name is a host name that the other side's certificate must contain. A wildcard does not match. If Name is empty,
	// any name is accepted. [Reloader.ClientConfig] does not use Name.
	Name string
}

// A Reloader provides TLS configurations from certificate files, and reloads the files when they change, so that new
// connections use rotated certificates. It is safe for concurrent use.
type Reloader struct {
	files  Files
	failed func(error)

	mutex     sync.Mutex
	seen      []os.FileInfo // seen is the files' metadata at the last read, or nil if that read failed.
	lastError string        // lastError is the last error that was passed to failed.
	loaded    content
}

// content is the parsed contents of the files.
type content struct {
	own         tls.Certificate
	trusted     *x509.CertPool
	authorities userfile.Authorities // authorities are the CA certificates in trusted.
}

// Open reads the files, and returns an error if they are invalid. If they become invalid later, the previous
// certificates stay in use, and failed is called once for each new error.
func Open(files Files, failed func(error)) (*Reloader, error) {
	if files.Key == "" {
		files.Key = files.Certificate
	}
	k := &Reloader{files: files, failed: failed}
	seen, err := k.stat()
	if err != nil {
		return nil, err
	}
	k.seen = seen
	k.loaded, err = files.read()
	return k, err
}

// OpenIssued opens a certificate and its CA, which `driftless certificates` has written into a directory. It warns if
// the files become invalid later. The logger may be nil.
func OpenIssued(directory, own, authority string, logger *slog.Logger) (*Reloader, error) {
	files := Files{Authority: filepath.Join(directory, authority), Certificate: filepath.Join(directory, own)}
	return Open(files, func(err error) { logging.WithHints(logger).Warn(problems.UnreadableCertificate.Event, "error", err) })
}

// stat returns the current metadata of the files.
func (k *Reloader) stat() ([]os.FileInfo, error) {
	var seen []os.FileInfo
	for _, path := range []string{k.files.Authority, k.files.Certificate, k.files.Key} {
		info, err := os.Stat(path)
		if err != nil {
			return nil, fmt.Errorf("a certificate can't be read: %w", err)
		}
		seen = append(seen, info)
	}
	return seen, nil
}

func (f *Files) read() (content, error) {
	authorities, err := userfile.ReadAuthorities(f.Authority)
	if err != nil {
		return content{}, err
	}
	own, err := userfile.ReadKeyPair(f.Certificate, f.Key)
	return content{own: own, trusted: authorities.Pool(), authorities: authorities}, err
}

// current returns the files' contents, and reloads them if they have changed. New connections are rare enough that each
// can afford this check.
func (k *Reloader) current() content {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	seen, err := k.stat()
	if err == nil && slices.EqualFunc(seen, k.seen, unchanged) {
		return k.loaded
	}
	renewed := k.loaded
	if err == nil {
		renewed, err = k.files.read()
	}
	if err != nil { // The error may be temporary, such as too many open files, so the next call reads again.
		k.seen = nil
		if k.lastError != err.Error() {
			k.lastError = err.Error()
			k.failed(fmt.Errorf("the previous certificates stay in use: %w", err))
		}
		return k.loaded
	}
	k.seen, k.lastError, k.loaded = seen, "", renewed
	return k.loaded
}

// InUse returns the certificate that is currently presented, and the certificates of the trusted CAs.
func (k *Reloader) InUse() (own *x509.Certificate, authorities []*x509.Certificate) {
	now := k.current()
	return now.own.Leaf, now.authorities.Certificates
}

// Chain returns the certificate that is currently presented, and those that follow it in its file.
func (k *Reloader) Chain() (chain []*x509.Certificate) {
	for _, encoded := range k.current().own.Certificate {
		if one, err := x509.ParseCertificate(encoded); err == nil {
			chain = append(chain, one)
		}
	}
	return chain
}

// UnreadableAuthorities returns how many certificates in [Files.Authority] are damaged, and therefore not trusted.
func (k *Reloader) UnreadableAuthorities() int { return k.current().authorities.Unreadable }

func unchanged(a, b os.FileInfo) bool {
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}

// ClientConfig returns the TLS configuration of a client, which verifies that the server's certificate is valid for the
// server's address. The configuration keeps the CAs that are trusted at the time of the call, so call ClientConfig
// again for each connection.
func (k *Reloader) ClientConfig() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: k.current().trusted, GetClientCertificate: k.ownCertificate}
}

// ServerConfig returns the TLS settings of a server that requires client certificates.
func (k *Reloader) ServerConfig() *tls.Config {
	return &tls.Config{
		MinVersion:       tls.VersionTLS13,
		GetCertificate:   func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return k.ownCertificate(nil) },
		ClientAuth:       tls.RequireAnyClientCert,
		VerifyConnection: func(s tls.ConnectionState) error { return k.verify(&s, x509.ExtKeyUsageClientAuth) },
	}
}

// ownCertificate returns the certificate to present.
func (k *Reloader) ownCertificate(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	own := k.current().own
	return &own, nil
}

// PeerConfig returns the TLS configuration for peers, which both dial and accept connections. A peer's certificate is
// checked against the trusted CAs and [Files.Name], not against the peer's address.
func (k *Reloader) PeerConfig() *tls.Config {
	accepting := k.ServerConfig()
	return &tls.Config{
		MinVersion:           tls.VersionTLS13,
		GetConfigForClient:   func(*tls.ClientHelloInfo) (*tls.Config, error) { return accepting, nil },
		GetClientCertificate: k.ownCertificate,
		InsecureSkipVerify:   true, // VerifyConnection does the verification instead, against the current files.
		VerifyConnection:     func(s tls.ConnectionState) error { return k.verify(&s, x509.ExtKeyUsageServerAuth) },
	}
}

// verify checks the other side's certificate.
func (k *Reloader) verify(s *tls.ConnectionState, usage x509.ExtKeyUsage) error {
	if len(s.PeerCertificates) == 0 {
		return errors.New("the other side has no certificate")
	}
	err := access.Verify(s.PeerCertificates, x509.VerifyOptions{
		Roots: k.current().trusted, DNSName: k.files.Name, KeyUsages: []x509.ExtKeyUsage{usage},
	})
	if err == nil && access.ReliesOnWildcard(s.PeerCertificates[0], k.files.Name) {
		err = fmt.Errorf("it must contain the name %s itself, and not only a wildcard", k.files.Name)
	}
	if err != nil {
		return fmt.Errorf("the certificate of %s is not accepted: %w", s.PeerCertificates[0].Subject, err)
	}
	return nil
}
