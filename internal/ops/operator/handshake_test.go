package operator

import (
	"crypto/x509"
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestARefusedCertificateIsExplainedWithARemedy(t *testing.T) {
	begin := time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
	presented := &x509.Certificate{Raw: []byte{0}, NotBefore: begin, NotAfter: begin.AddDate(1, 0, 0), DNSNames: []string{"a"}}
	for want, options := range map[string]x509.VerifyOptions{
		"expired at 2021-01-01T00:00:00Z: renew it":    {CurrentTime: begin.AddDate(2, 0, 0)},
		"not valid before 2020-01-01T00:00:00Z: check": {CurrentTime: begin.AddDate(-1, 0, 0)},
		"valid for a, not b: connect":                  {CurrentTime: begin, DNSName: "b"},
		"unknown CA: check":                            {CurrentTime: begin},
	} {
		options.Roots = x509.NewCertPool()
		_, err := presented.Verify(options)
		if got := HandshakeProblem(fmt.Errorf("connection error: desc = %q", err.Error())); !strings.Contains(got, want) {
			t.Errorf("%v: got %q, want %q", err, got, want)
		}
	}
}
