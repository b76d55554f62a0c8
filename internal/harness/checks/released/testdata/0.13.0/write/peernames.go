package main

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"
	"syscall"
	"time"
)

func init() {
	additions = append(additions,
		func(w *writer) { w.peerNames("peer-names-exact", "peers.apps.svc", "all_exact") },
		func(w *writer) { w.peerNames("peer-names-wildcard", "*.apps.svc", "wildcards") })
}

// peerNames runs two members under access rules, of which the second has a peer certificate for the given name. The
// sample is the first member's file peer-names.json, once that has the wanted field. It needs the files of accessRules.
func (w *writer) peerNames(sample, secondName, wanted string) {
	own, folder := w.path("..", "certificates", "servers", "127.0.0.1")+"/", w.path("..", sample)+"/"
	check(os.Mkdir(folder, 0o700))
	authority := issue(folder+"ca.pem", nil)
	for i, name := range []string{"peers.apps.svc", secondName} {
		directory := fmt.Sprint(folder, i+1)
		issue(directory+".pem", authority, name)
		process := w.command("serve", "--directory", directory, "--address", clientsAt(i+1), "--peer-address", peersAt(i+1),
			"--ca", own+"ca.pem", "--certificate", own+"server.pem", "--peer-ca", folder+"ca.pem",
			"--peer-certificate", directory+".pem", "--peer-name", "peers.apps.svc",
			"--operators", "driftless-server", "--access", w.path("..", "access.txt"), "--log-level", "error")
		check(process.Start())
		defer end(process, syscall.SIGKILL)
	}
	w.run(fmt.Sprintf("context add %s %s --ca %sca.pem --certificate %[3]sserver.pem", sample, clientsAt(1), own))
	w.run(fmt.Sprintf("cluster bootstrap 1=%s 2=%s", clientsAt(1), clientsAt(2)))
	var saved []byte
	until("the names are saved", func() bool {
		saved, _ = os.ReadFile(folder + "1/peer-names.json")
		return bytes.Contains(saved, []byte(wanted))
	})
	check(os.WriteFile(w.path(sample), saved, 0o600))
}

type signer struct {
	certificate *x509.Certificate
	key         ed25519.PrivateKey
}

// issue writes a certificate with its key. Without an authority, it writes only the certificate of a new authority.
func issue(path string, authority *signer, names ...string) *signer {
	public, key, err := ed25519.GenerateKey(nil)
	check(err)
	issued := &signer{key: key, certificate: &x509.Certificate{
		SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: "peer"}, DNSNames: names,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0), BasicConstraintsValid: true,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}}
	var keyText []byte
	if authority == nil {
		authority = issued
		issued.certificate.Subject.CommonName = "peer CA"
		issued.certificate.IsCA = true
		issued.certificate.KeyUsage = x509.KeyUsageCertSign
	} else {
		encoded, err := x509.MarshalPKCS8PrivateKey(key)
		check(err)
		keyText = pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: encoded})
	}
	encoded, err := x509.CreateCertificate(nil, issued.certificate, authority.certificate, public, authority.key)
	check(err)
	check(os.WriteFile(path, append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: encoded}), keyText...), 0o600))
	return issued
}
