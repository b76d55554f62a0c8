package userfile

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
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

func inUTF16(order unicode.Endianness, text string) string {
	return must(unicode.UTF16(order, unicode.UseBOM).NewEncoder().String(strings.ReplaceAll(text, "\n", "\r\n")))
}

func TestEveryAuthorityOfABundleIsReadOrCounted(t *testing.T) {
	one, key := newPair()
	for name, c := range map[string]struct {
		text             string
		read, unreadable int
	}{
		"a byte order mark":     {text: mark + one + one, read: 2},
		"little-endian UTF-16":  {text: inUTF16(unicode.LittleEndian, one+one), read: 2},
		"big-endian UTF-16":     {text: inUTF16(unicode.BigEndian, one+one), read: 2},
		"a key among them":      {text: one + key + one, read: 2},
		"a mark before each":    {text: mark + one + mark + one, read: 1, unreadable: 1},
		"no line break between": {text: one + strings.TrimSpace(one) + one, read: 1, unreadable: 2},
		"UTF-16 after UTF-8":    {text: one + inUTF16(unicode.LittleEndian, one), read: 1, unreadable: 1},
		"UTF-8 after UTF-16":    {text: inUTF16(unicode.LittleEndian, one) + one, read: 1, unreadable: 1},
		"one cut short":         {text: one + one[:100], read: 1, unreadable: 1},
		"one in OpenSSL's form": {text: one + strings.ReplaceAll(one, " CERTIFICATE", " TRUSTED CERTIFICATE"), read: 1, unreadable: 1},
		"one commented out":     {text: "#" + strings.ReplaceAll(one, "\n", "\n#") + "\n" + one, read: 1},
		"one indented":          {text: "  " + one + one, read: 1, unreadable: 1},
	} {
		got, err := ReadAuthorities(save(t, "ca.pem", c.text))
		if err != nil || len(got.Certificates) != c.read || got.Unreadable != c.unreadable {
			t.Errorf("%s: got %d read and %d unreadable, %v; want %d and %d",
				name, len(got.Certificates), got.Unreadable, err, c.read, c.unreadable)
		}
	}
}

func TestAKeyPairIsReadWithItsWholeChainAsEditorsSaveIt(t *testing.T) {
	certificate, key := newPair()
	issuer, _ := newPair()
	text := certificate + issuer + key
	want := must(tls.X509KeyPair([]byte(text), []byte(text)))
	for _, saved := range []string{text, mark + text, inUTF16(unicode.LittleEndian, text), inUTF16(unicode.BigEndian, text)} {
		path := save(t, "own.pem", saved)
		if got, err := ReadKeyPair(path, path); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%.8q: got %v and %v, want %v", saved, got, err, want)
		}
	}
}

func TestTheErrorOfAKeyPairNamesTheFileAndShowsNothingOfTheKey(t *testing.T) {
	certificate, key := newPair()
	issuer, otherKey := newPair()
	encrypted := string(pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: []byte("ciphertext")}))
	secret := strings.Split(key, "\n")[1][24:40] // What precedes it is the same in all Ed25519 keys.
	for name, c := range map[string]struct{ certificate, key, want string }{
		"an encrypted key":  {certificate, encrypted, "its unencrypted key"},
		"a key on one line": {certificate, strings.ReplaceAll(key, "\n", " ") + "\n" + certificate, "own.key"},
		"a key cut short":   {certificate, key[:80], "failed to find any PEM data in key input"},
		"another key":       {issuer, key, "does not match"},
		"swapped files":     {key, certificate, "switched"},
		"a part of a chain": {issuer + mark + certificate, otherKey, "only 1 of the 2 certificates"},
	} {
		_, err := ReadKeyPair(save(t, "own.pem", c.certificate), save(t, "own.key", c.key))
		if got := fmt.Sprint(err); !strings.Contains(got, c.want) || !strings.Contains(got, "own.pem") || strings.Contains(got, secret) {
			t.Errorf("%s: got %q, want own.pem and %q, without %q", name, got, c.want, secret)
		}
	}
}

func TestALargeWrongFileIsRefused(t *testing.T) {
	_, err := ReadText(save(t, "wrong", strings.Repeat("x", textBytesMax+1)))
	if want := "wrong has more than 16 MiB"; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func FuzzNoCertificateIsCountedTwice(f *testing.F) {
	one, key := newPair()
	f.Add(mark + one + strings.TrimSpace(one) + one + key)
	f.Add(inUTF16(unicode.BigEndian, one) + one)
	f.Fuzz(func(t *testing.T, text string) {
		if got, _ := ReadAuthorities(save(t, "ca.pem", text)); got.Unreadable < 0 {
			t.Errorf("got %d unreadable certificates, want 0 or more", got.Unreadable)
		}
	})
}
