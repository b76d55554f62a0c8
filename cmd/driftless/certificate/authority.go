package certificate

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"time"

	"github.com/driftless-raft/driftless/internal/userfile"
)

// An Authority signs certificates.
type Authority struct {
	certificate *x509.Certificate
	key         crypto.Signer
}

// lifetime is that of authorities, and of the certificates of [Authority.Issue].
const lifetime = 10 * 365 * 24 * time.Hour

// NewAuthority creates a self-signed authority.
func NewAuthority(name string) (*Authority, error) {
	template, err := newTemplate(name)
	if err != nil {
		return nil, err
	}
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
	key, signs := pair.PrivateKey.(crypto.Signer)
	if !signs || !pair.Leaf.IsCA {
		return nil, fmt.Errorf("%s is not a CA certificate", certificateFile)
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
		NotBefore:    time.Now().Add(-time.Hour), // for clocks that are behind
		NotAfter:     time.Now().Add(lifetime),
	}, nil
}

// PEM returns the authority's certificate.
func (a *Authority) PEM() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.certificate.Raw})
}

// KeyPEM returns the authority's private key.
func (a *Authority) KeyPEM() ([]byte, error) { return encodeKey(a.key) }

// Issue creates a certificate for both client and server use, and returns it with its key as one PEM file. The hosts
// are its DNS names and IP addresses.
func (a *Authority) Issue(name string, hosts ...string) ([]byte, error) {
	return a.IssueFor(lifetime, []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}, name, hosts...)
}

// IssueFor is [Authority.Issue] with a lifetime and uses. The certificate expires with the authority at the latest.
func (a *Authority) IssueFor(valid time.Duration, uses []x509.ExtKeyUsage, name string, hosts ...string) ([]byte, error) {
	left := time.Until(a.certificate.NotAfter)
	if left <= 0 {
		return nil, fmt.Errorf("the CA %q has expired", a.certificate.Subject.CommonName)
	}
	template, err := newTemplate(name)
	if err != nil {
		return nil, err
	}
	template.NotAfter = time.Now().Add(min(valid, left))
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
