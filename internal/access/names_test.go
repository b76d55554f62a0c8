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

func TestOnlyAnExactNameIsAnOperators(t *testing.T) {
	operators := []string{"admin", "backup.corp.example", "10.0.0.1"}
	for held, want := range map[*x509.Certificate]bool{
		{DNSNames: []string{"shop", "admin"}}:  true,
		{IPAddresses: []net.IP{{10, 0, 0, 1}}}: true,
		{DNSNames: []string{"ADMIN"}}:          false,
		{DNSNames: []string{"*.corp.example"}}: false,
	} {
		if got := IsOperator(held, operators); got != want {
			t.Errorf("%v%v: got %t, want %t", held.DNSNames, held.IPAddresses, got, want)
		}
	}
}
