package kubernetes

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
	"strings"
	"testing"
	"time"
)

var issuing = &SecretsCommand{
	CASecret: "ca", ServerSecret: "servers", ServerHosts: []string{"store.test"}, PeerSecret: "peers", PeerName: "peers.test",
	Application: map[string]string{"app-shop": "shop", "app-billing": "billing"},
}

const allSecrets = 5

// runJob adds at most so many of the missing Secrets to a namespace, and returns their names.
func runJob(t *testing.T, namespace map[string]secretFiles, most int) (created []string) {
	t.Helper()
	missing, err := issuing.issueMissing(namespace)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range missing[:min(most, len(missing))] {
		namespace[s.name], created = s.files, append(created, s.name)
	}
	return created
}

// verify checks the certificate of one Secret, 99 years from now, as the holder of another Secret would.
func verify(t *testing.T, shown, holder secretFiles, use x509.ExtKeyUsage, host string) error {
	t.Helper()
	pair, err := tls.X509KeyPair(shown["tls.crt"], shown["tls.key"])
	if err != nil {
		t.Fatal(err)
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(holder["ca.crt"])
	_, err = pair.Leaf.Verify(x509.VerifyOptions{
		Roots: trusted, DNSName: host, KeyUsages: []x509.ExtKeyUsage{use}, CurrentTime: time.Now().AddDate(99, 0, 0),
	})
	return err
}

func checkTrust(t *testing.T, namespace map[string]secretFiles) {
	t.Helper()
	const asClient, asServer = x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth
	for _, c := range []struct {
		shown, holder string
		use           x509.ExtKeyUsage
		host          string
		accepted      bool
	}{
		{"servers", "app-shop", asServer, "store.test", true},
		{"servers", "servers", asClient, "", true},
		{"app-shop", "servers", asClient, "", true},
		{"app-billing", "servers", asClient, "", true},
		{"peers", "peers", asClient, "peers.test", true},
		{"peers", "peers", asServer, "peers.test", true},
		{"app-shop", "app-billing", asServer, "", false},
		{"app-shop", "peers", asClient, "", false},
		{"servers", "peers", asClient, "", false},
	} {
		if err := verify(t, namespace[c.shown], namespace[c.holder], c.use, c.host); (err == nil) != c.accepted {
			t.Errorf("%+v: got the error %v", c, err)
		}
	}
}

func TestTheNextJobCompletesTheSecretsWhereverAJobHasDied(t *testing.T) {
	for written := range allSecrets + 1 {
		namespace := map[string]secretFiles{}
		first := runJob(t, namespace, written)
		second := runJob(t, namespace, allSecrets)
		if len(first)+len(second) != allSecrets || len(namespace) != allSecrets {
			t.Fatalf("got %v and then %v, want each of %d Secrets once", first, second, allSecrets)
		}
		checkTrust(t, namespace)
	}
}

func TestADeletedCertificateIsIssuedAgainAndFitsTheOthers(t *testing.T) {
	for _, deleted := range []string{"servers", "peers", "app-shop"} {
		namespace := map[string]secretFiles{}
		runJob(t, namespace, allSecrets)
		delete(namespace, deleted)
		if got := runJob(t, namespace, allSecrets); !slices.Equal(got, []string{deleted}) {
			t.Errorf("got %v, want only %s", got, deleted)
		}
		checkTrust(t, namespace)
	}
}

func TestALostCAIsRefusedOnlyIfACertificateIsNeeded(t *testing.T) {
	namespace := map[string]secretFiles{}
	runJob(t, namespace, allSecrets)
	delete(namespace, "ca")
	if got := runJob(t, namespace, allSecrets); len(got) > 0 {
		t.Errorf("got %v, want no new Secret", got)
	}
	delete(namespace, "app-shop")
	const want = "would not fit the certificates in [servers app-billing]"
	if got, err := issuing.issueMissing(namespace); len(got) > 0 || err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %d Secrets and the error %v, want none and %q", len(got), err, want)
	}
}
