package access

import (
	"crypto/x509"
	"slices"
	"testing"
)

func TestACertificateWithoutACommonNameHasOnlyItsDNSNames(t *testing.T) {
	want := []string{"shop", "shop.example"}
	if got := NamesOf(&x509.Certificate{DNSNames: want}); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
