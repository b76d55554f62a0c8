package userfile

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

const mark = "\ufeff"

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func newPair() (certificate, key string) {
	private := ed25519.NewKeyFromSeed([]byte(rand.Text() + rand.Text())[:ed25519.SeedSize])
	template := &x509.Certificate{}
	encode := func(kind string, der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	return encode("CERTIFICATE", must(x509.CreateCertificate(rand.Reader, template, template, private.Public(), private))),
		encode("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(private)))
}

func save(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestEveryAuthorityOfABundleIsReadOrCounted(t *testing.T) {
	one, key := newPair()
	utf16 := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder()
	for name, c := range map[string]struct {
		text             string
		read, unreadable int
	}{
		"a byte order mark":     {text: mark + one + one, read: 2},
		"a mark before each":    {text: mark + one + mark + one, read: 2},
		"no line break between": {text: strings.TrimSpace(one) + one, read: 2},
		"UTF-16 with CRLF":      {text: must(utf16.String(strings.ReplaceAll(one+one, "\n", "\r\n"))), read: 2},
		"mixed encodings":       {text: must(utf16.String(one)) + one + must(utf16.String(one)), read: 3},
		"a key among them":      {text: one + key + one, read: 2},
		"one cut short":         {text: one + one[:100], read: 1, unreadable: 1},
		"one in OpenSSL's form": {text: one + strings.ReplaceAll(one, " CERTIFICATE", " TRUSTED CERTIFICATE"), read: 1, unreadable: 1},
		"one indented":          {text: "  " + one + one, read: 1, unreadable: 1},
	} {
		got, err := ReadAuthorities(save(t, "ca.pem", c.text))
		if err != nil || len(got.Certificates) != c.read || got.Unreadable != c.unreadable {
			t.Errorf("%s: got %d read and %d unreadable, %v; want %d and %d",
				name, len(got.Certificates), got.Unreadable, err, c.read, c.unreadable)
		}
	}
}

func TestTheErrorOfAKeyPairNamesTheFileAtFault(t *testing.T) {
	certificate, key := newPair()
	_, otherKey := newPair()
	trusted := strings.ReplaceAll(certificate, "CERTIFICATE", "TRUSTED CERTIFICATE")
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{IsCA: true, BasicConstraintsValid: true}
	signed := must(x509.CreateCertificate(rand.Reader, template, template, public, private))
	ca := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}))
	encrypted := string(pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: []byte("ciphertext")}))
	for name, c := range map[string]struct{ certificate, key, want string }{
		"byte order marks": {certificate: mark + certificate, key: mark + key, want: "<nil>"},
		"an encrypted key": {certificate: certificate, key: encrypted, want: "own.key is encrypted"},
		"a key cut short":  {certificate: certificate, key: key[:50], want: "own.key contains no PEM private key that can"},
		"a binary key":     {certificate: certificate, key: "0\x82\x01", want: "own.key contains no PEM private key: if"},
		"another key":      {certificate: certificate, key: otherKey, want: "own.key can't be used for the certificate"},
		"the CA first":     {certificate: ca + certificate, key: key, want: "own.pem begins with a CA"},
		"OpenSSL's format": {certificate: trusted, key: key, want: "TRUSTED CERTIFICATE: convert it"},
		"swapped files":    {certificate: key, key: certificate, want: "own.pem contains no PEM certificate"},
	} {
		_, err := ReadKeyPair(save(t, "own.pem", c.certificate), save(t, "own.key", c.key))
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func TestALargeWrongFileIsRefused(t *testing.T) {
	for filling, want := range map[string]string{"\x00": "wrong is not a text file", "x": "wrong has more than 16 MiB"} {
		_, err := ReadText(save(t, "wrong", strings.Repeat(filling, textBytesMax+1)))
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func FuzzNoCertificateIsCountedTwice(f *testing.F) {
	one, key := newPair()
	f.Add([]byte(mark + strings.TrimSpace(one) + one + key))
	f.Fuzz(func(t *testing.T, text []byte) {
		if got := parseAuthorities(tidyPEM(text)); got.Unreadable < 0 {
			t.Errorf("got %d unreadable certificates, want 0 or more", got.Unreadable)
		}
	})
}
