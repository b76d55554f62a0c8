package certificates

import (
	"crypto/x509"
	"encoding/json"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/internal/checks/released"
)

func releasedNames(t *testing.T, sample string) (found foundNames) {
	t.Helper()
	if err := json.Unmarshal(released.Read(t, sample), &found); err != nil {
		t.Fatal(err)
	}
	return found
}

func TestAReleasedRecordOfExactNamesIsRead(t *testing.T) {
	for _, sample := range released.All(t, "peer-names-exact") {
		if got := releasedNames(t, sample); !got.AllExact {
			t.Errorf("got %+v, want that all names are exact", got)
		}
	}
}

func TestAReleasedRecordKeepsItsPeerName(t *testing.T) {
	if got, want := releasedNames(t, "0.14.0/peer-names-exact").Name, "peers.apps.svc"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAReleasedRecordOfAWildcardIsRead(t *testing.T) {
	for _, sample := range released.All(t, "peer-names-wildcard") {
		got, err := x509.ParseCertificate(releasedNames(t, sample).Wildcards[2])
		if want := []string{"*.apps.svc"}; err != nil || !slices.Equal(got.DNSNames, want) {
			t.Errorf("got %v (%v), want a certificate for %q", got, err, want)
		}
	}
}
