package certificate

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"time"

	"github.com/driftless-raft/driftless/internal/userfile"
)

// An Authority is a certificate authority (CA): a certificate and the private key that signs other certificates.
type Authority struct {
	certificate *x509.Certificate
	key         crypto.Signer
}

// lifetime is how long a new CA is valid, and also the certificates from [Authority.Issue].
const lifetime = 10 * 365 * 24 * time.Hour

// backdating is how long before its issue a certificate becomes valid, which allows for clocks that are behind.
const backdating = time.Hour

// Lifetime returns the lifetime with which [Authority.IssueFor] has issued a certificate. For a certificate from
// elsewhere, it may return up to an hour less than the period of validity.
func Lifetime(c *x509.Certificate) time.Duration {
	valid := c.NotAfter.Sub(c.NotBefore)
	if valid > backdating {
		return valid - backdating
	}
	return valid
}

// NewAuthority creates a self-signed CA with the given common name. The CA is valid for ten years.
func NewAuthority(name string) (*Authority, error) { return NewAuthorityFor(lifetime, name) }

// NewAuthorityFor is like [NewAuthority], but takes the CA's lifetime.
func NewAuthorityFor(valid time.Duration, name string) (*Authority, error) {
	template, err := newTemplate(name)
	if err != nil {
		return nil, err
	}
	template.NotAfter = time.Now().Add(valid)
	template.IsCA, template.BasicConstraintsValid = true, true
	template.KeyUsage = x509.KeyUsageCertSign
	a := &Authority{certificate: template}
	a.key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, a.key.Public(), a.key)
	if err != nil {
		return nil, err
	}
	a.certificate, err = x509.ParseCertificate(der)
	return a, err
}

// LoadAuthority reads an authority from the files of its certificate and its key.
func LoadAuthority(certificateFile, keyFile string) (*Authority, error) {
	pair, err := userfile.ReadKeyPair(certificateFile, keyFile)
	if err != nil {
		return nil, fmt.Errorf("the CA in %s and %s can't be read: %w", certificateFile, keyFile, err)
	}
	return AuthorityOf(&pair, certificateFile)
}

// AuthorityOf returns the authority that has this certificate and key. An error names the origin of the pair.
func AuthorityOf(pair *tls.Certificate, origin string) (*Authority, error) {
	key, signs := pair.PrivateKey.(crypto.Signer)
	if !signs || !pair.Leaf.IsCA {
		return nil, fmt.Errorf("%s is not a CA certificate", origin)
	}
	return &Authority{certificate: pair.Leaf, key: key}, nil
}

func newTemplate(name string) (*x509.Certificate, error) {
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return nil, err
	}
	return &x509.Certificate{
		SerialNumber: serial,
		Subject:      pkix.Name{Organization: []string{"Driftless"}, CommonName: name},
		NotBefore:    time.Now().Add(-backdating),
	}, nil
}

// PEM returns the CA's certificate in PEM format.
func (a *Authority) PEM() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.certificate.Raw})
}

// KeyPEM returns the CA's private key in PEM format, as unencrypted PKCS #8.
func (a *Authority) KeyPEM() ([]byte, error) { return encodeKey(a.key) }

// Issue creates a certificate for both client and server use, and returns it with its private key as the contents of
// one PEM file. The name is the certificate's common name, and the hosts are its DNS names and IP addresses. The
// certificate expires after ten years, or with the CA if that is sooner.
func (a *Authority) Issue(name string, hosts ...string) ([]byte, error) {
	return a.IssueFor(lifetime, []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}, name, hosts...)
}

// IssueFor is like [Authority.Issue], but takes the certificate's lifetime and extended key usages. The certificate
// expires with the CA at the latest. IssueFor returns an error if the CA has already expired.
func (a *Authority) IssueFor(valid time.Duration, uses []x509.ExtKeyUsage, name string, hosts ...string) ([]byte, error) {
	left := time.Until(a.certificate.NotAfter)
	if left <= 0 {
		return nil, fmt.Errorf("the CA %q has expired", a.certificate.Subject.CommonName)
	}
	template, err := newTemplate(name)
	if err != nil {
		return nil, err
	}
	template.NotAfter = template.NotBefore.Add(backdating + min(valid, left))
	template.KeyUsage, template.ExtKeyUsage = x509.KeyUsageDigitalSignature, uses
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.certificate, key.Public(), a.key)
	if err != nil {
		return nil, err
	}
	secret, err := encodeKey(key)
	return append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), secret...), err
}

func encodeKey(key crypto.Signer) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), err
}
