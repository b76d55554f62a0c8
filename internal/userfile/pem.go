package userfile

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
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
	text, err := ReadPEM(path)
	if err != nil {
		return Authorities{}, err
	}
	found := parseAuthorities(text)
	if len(found.Certificates) == 0 {
		return Authorities{}, missingBlock(path, text, "certificate")
	}
	return found, nil
}

func parseAuthorities(text []byte) (found Authorities) {
	for _, block := range blocksOf(text) {
		if one, err := x509.ParseCertificate(block.Bytes); err == nil && isCertificate(block) {
			found.Certificates = append(found.Certificates, one)
		}
	}
	begun := bytes.Count(text, []byte("BEGIN CERTIFICATE-")) + bytes.Count(text, []byte("BEGIN TRUSTED CERTIFICATE-"))
	found.Unreadable = begun - len(found.Certificates)
	return found
}

// ReadKeyPair reads a certificate with its chain, and its private key. The two may be in one file.
func ReadKeyPair(certificateFile, keyFile string) (tls.Certificate, error) {
	chain, err := ReadPEM(certificateFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := ReadPEM(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	pair, err := tls.X509KeyPair(chain, key)
	switch certificates := parseAuthorities(chain); {
	case err == nil:
		return pair, nil
	case len(certificates.Certificates) == 0:
		return pair, missingBlock(certificateFile, chain, "certificate")
	case certificates.Unreadable > 0:
		return pair, fmt.Errorf("%s has a damaged certificate: %w", certificateFile, err)
	case slices.ContainsFunc(blocksOf(key), isEncrypted):
		return pair, fmt.Errorf("the key in %s is encrypted: decrypt it with 'openssl pkey'", keyFile)
	case !slices.ContainsFunc(blocksOf(key), isKey):
		return pair, missingBlock(keyFile, key, "private key")
	case certificates.Certificates[0].IsCA && len(certificates.Certificates) > 1:
		return pair, fmt.Errorf("%s begins with a CA: put the certificate for the key in %s first: %w", certificateFile, keyFile, err)
	}
	return pair, fmt.Errorf("the key in %s can't be used for the certificate in %s: %w", keyFile, certificateFile, err)
}

// ReadPEM returns the text of a PEM file, repaired so that package pem skips none of its blocks.
func ReadPEM(path string) ([]byte, error) {
	text, err := readSmall(path)
	return tidyPEM(text), err
}

// tidyPEM repairs the damage of concatenating files: byte order marks, missing line breaks between blocks, and parts in
// UTF-16, as PowerShell appends them. Blocks are ASCII, so removing zero bytes converts them from UTF-16.
func tidyPEM(text []byte) []byte {
	for _, noise := range []string{"\ufeff", "\xff\xfe", "\xfe\xff", "\x00"} {
		text = bytes.ReplaceAll(text, []byte(noise), nil)
	}
	return bytes.ReplaceAll(text, []byte("----------BEGIN "), []byte("-----\n-----BEGIN "))
}

func blocksOf(text []byte) (blocks []*pem.Block) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		blocks = append(blocks, block)
	}
	return blocks
}

func isCertificate(b *pem.Block) bool { return b.Type == "CERTIFICATE" }

func isKey(b *pem.Block) bool { return strings.HasSuffix(b.Type, "PRIVATE KEY") }

func isEncrypted(b *pem.Block) bool {
	return b.Type == "ENCRYPTED PRIVATE KEY" || strings.Contains(b.Headers["Proc-Type"], "ENCRYPTED")
}

// missingBlock returns the error for a file that lacks a certificate or a key, with the likely cause.
func missingBlock(path string, text []byte, kind string) error {
	cause := ""
	switch {
	case kind == "certificate" && bytes.Contains(text, []byte("BEGIN TRUSTED CERTIFICATE-----")):
		cause = ", but a TRUSTED CERTIFICATE: convert it with 'openssl x509'"
	case bytes.Contains(text, []byte(strings.ToUpper(kind)+"-----")):
		cause = " that can be read: it is cut short, or its lines were indented, joined or changed"
	case !utf8.Valid(text):
		cause = ": if it is DER or PKCS #12, convert it with openssl"
	}
	return fmt.Errorf("%s contains no PEM %s%s", path, kind, cause)
}
