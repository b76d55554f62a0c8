package access

import (
	"crypto/x509"
	"net"
	"slices"
	"testing"
)

func TestACertificateWithoutACommonNameHasOnlyItsDNSNames(t *testing.T) {
	want := []string{"shop", "shop.example"}
	if got := NamesOf(&x509.Certificate{DNSNames: want}); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOnlyAnExactNameIsAnOperatorsUnderRules(t *testing.T) {
	operators := []string{"admin", "backup.corp.example", "10.0.0.1"}
	for held, want := range map[*x509.Certificate]bool{
		{DNSNames: []string{"shop", "admin"}}:  true,
		{IPAddresses: []net.IP{{10, 0, 0, 1}}}: true,
		{DNSNames: []string{"ADMIN"}}:          false,
		{DNSNames: []string{"*.corp.example"}}: false,
	} {
		if got, covers := IsOperator(held, operators), CoversOperator(held, operators); got != want || !covers {
			t.Errorf("%v%v: got %t, and %t without rules; want %t and true", held.DNSNames, held.IPAddresses, got, covers, want)
		}
	}
}
