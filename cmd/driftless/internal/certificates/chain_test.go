package certificates

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/certificate"
)

const year = 365 * 24 * time.Hour

// openChain loads a certificate whose file also has an intermediate one for each of some remaining lifetimes.
// The file of authorities has their root, and another one.
func openChain(t *testing.T, lifetimes []time.Duration, root, other time.Duration) Set {
	t.Helper()
	var middles []signature
	for _, left := range lifetimes {
		middles = append(middles, signature{"root", left})
	}
	return openCrossSigned(t, middles, root, other)
}

// A signature describes one version of the intermediate certificate.
type signature struct {
	issuer string
	left   time.Duration
}

func openCrossSigned(t *testing.T, middles []signature, root, other time.Duration) Set {
	t.Helper()
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	issue := func(name, issuer string, left time.Duration) []byte {
		encoded, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
			Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-year), NotAfter: time.Now().Add(left),
			IsCA: name != "server", BasicConstraintsValid: true,
		}, &x509.Certificate{Subject: pkix.Name{CommonName: issuer}}, key.Public(), key)
		if err != nil {
			t.Fatal(err)
		}
		return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: encoded})
	}
	own := issue("server", "middle", year)
	if len(middles) == 0 {
		own = issue("server", "root", year)
	}
	for _, middle := range middles {
		own = append(own, issue("middle", middle.issuer, middle.left)...)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	own = append(own, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})...)
	files := certificate.Files{Authority: filepath.Join(t.TempDir(), "ca"), Certificate: filepath.Join(t.TempDir(), "own")}
	authorities := append(issue("root", "root", root), issue("other", "other", other)...)
	err = errors.Join(err, os.WriteFile(files.Authority, authorities, 0o600))
	if err := errors.Join(err, os.WriteFile(files.Certificate, own, 0o600)); err != nil {
		t.Fatal(err)
	}
	loaded, err := Open(files, ForPeers)
	if err != nil {
		t.Fatal(err)
	}
	return Set{loaded}
}

func TestTheExpiryOfANeededIntermediateCertificateIsWarnedOf(t *testing.T) {
	for want, lifetimes := range map[string][]time.Duration{
		"expires at": {time.Hour}, "expired at": {-time.Hour}, "": {-time.Hour, year},
	} {
		got := strings.Join(openChain(t, lifetimes, year, year).Warnings(), "\n")
		if !strings.Contains(got, want) || strings.Contains(got, `"middle"`) != (want != "") {
			t.Errorf("%v: got %q, want %q", lifetimes, got, want)
		}
	}
}

func TestWhichExpiringPartsOfAChainFailAStrictCheck(t *testing.T) {
	for _, row := range []struct {
		middle, root, other time.Duration
		mistakes, doubts    int
	}{
		{time.Hour, year, year, 0, 1},
		{year, time.Hour, year, 0, 1},
		{year, time.Hour, 2 * time.Hour, 1, 1},
		{year, 2 * time.Hour, time.Hour, 1, 0},
	} {
		mistakes, doubts := openChain(t, []time.Duration{row.middle}, row.root, row.other).MistakesAndDoubts()
		if len(mistakes) != row.mistakes || len(doubts) != row.doubts {
			t.Errorf("got the mistakes %q and the doubts %q, want %+v", mistakes, doubts, row)
		}
	}
}

func TestACrossSignedChainIsForeignOnlyIfNoPathLeadsToATrustedRoot(t *testing.T) {
	for name, row := range map[string]struct {
		middles []signature
		root    time.Duration
		want    string
	}{
		"the untrusted path lasts longer": {[]signature{{"root", year}, {"unknown", 2 * year}}, year, ""},
		"the trusted path lasts longer":   {[]signature{{"unknown", year}, {"root", 2 * year}}, year, ""},
		"one of two roots has expired":    {[]signature{{"root", 2 * year}, {"other", year}}, -time.Hour, ""},
		"the trusted path expires":        {[]signature{{"root", time.Hour}, {"unknown", year}}, year, "expires at"},
		"no path is trusted":              {[]signature{{"unknown", year}, {"middle", 2 * year}}, year, "is not signed"},
	} {
		set := openCrossSigned(t, row.middles, row.root, year)
		mistakes, _ := set.Mismatches("", "", true)
		got := strings.Join(append(mistakes, set.Warnings()...), "\n")
		if !strings.Contains(got, row.want) || row.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, row.want)
		}
	}
}

func TestTheExpiryOfTheRootThatSignedACertificateDirectlyIsAMistake(t *testing.T) {
	mistakes, doubts := openChain(t, nil, time.Hour, year).MistakesAndDoubts()
	if len(mistakes) != 1 || len(doubts) != 0 {
		t.Errorf("got the mistakes %q and the doubts %q, want only one mistake", mistakes, doubts)
	}
}

func TestAForeignCertificateForPeersIsAMistakeEvenWithoutPeers(t *testing.T) {
	mistakes, doubts := openCrossSigned(t, []signature{{"unknown", year}}, year, year).Mismatches("", "", false)
	if len(mistakes) != 1 || len(doubts) != 0 {
		t.Errorf("got the mistakes %q and the doubts %q, want only one mistake", mistakes, doubts)
	}
}
