package userfile

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"regexp"
)

// Authorities are the CA certificates in a file.
type Authorities struct {
	Certificates []*x509.Certificate
	// Unreadable counts the certificates that begin in the file, and can't be parsed. OpenSSL's TRUSTED
	// CERTIFICATE is among them.
	Unreadable int
}

// Pool returns a pool that trusts the authorities.
func (a Authorities) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	for _, one := range a.Certificates {
		pool.AddCert(one)
	}
	return pool
}

// ReadAuthorities reads a PEM file that has at least one certificate.
func ReadAuthorities(path string) (Authorities, error) {
	text, begun, err := readCertificates(path)
	if err != nil {
		return Authorities{}, err
	}
	var found []*x509.Certificate
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if one, err := x509.ParseCertificate(block.Bytes); err == nil && block.Type == "CERTIFICATE" {
			found = append(found, one)
		}
	}
	if len(found) == 0 {
		return Authorities{}, fmt.Errorf("%s contains no PEM certificate that can be read: %s", path, UnreadableRemedy)
	}
	return Authorities{Certificates: found, Unreadable: begun - len(found)}, nil
}

// UnreadableRemedy is the advice for a file with a certificate that can't be read.
const UnreadableRemedy = "convert each certificate with 'openssl x509', and concatenate the results"

// ReadKeyPair reads a certificate with its chain, and its private key. The two may be in one file.
func ReadKeyPair(certificateFile, keyFile string) (tls.Certificate, error) {
	chain, begun, err := readCertificates(certificateFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := ReadText(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	pair, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return pair, fmt.Errorf("%s and %s must hold a certificate and its unencrypted key, in PEM, "+
			"with a line break after each part and no byte order mark in between: %w", certificateFile, keyFile, err)
	}
	// Only the other end of a connection would notice that an intermediate certificate is missing.
	if len(pair.Certificate) < begun {
		return tls.Certificate{}, fmt.Errorf("only %d of the %d certificates in %s can be read: %s",
			len(pair.Certificate), begun, certificateFile, UnreadableRemedy)
	}
	return pair, nil
}

// readCertificates returns the text of a PEM file, and how many certificates begin in it. Callers need the count because
// package pem skips a block that it can't read, without an error.
func readCertificates(path string) (text []byte, begun int, err error) {
	raw, err := readSmall(path)
	text, err = decode(raw, err)
	// Without its zero bytes UTF-16 is ASCII, so a certificate counts even if it was appended in another encoding.
	raw = bytes.ReplaceAll(raw, []byte{0}, nil)
	return text, len(beginning.FindAll(raw, -1)), err
}

// beginning matches a line that begins a certificate, unless that certificate is commented out.
var beginning = regexp.MustCompile(`(?m)^[^#\n]*BEGIN (TRUSTED )?CERTIFICATE-`)
