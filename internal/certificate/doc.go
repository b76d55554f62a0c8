// Package certificate issues TLS certificates and reloads them from their files, so that you can rotate certificates
// without a restart.
//
// A server distinguishes peers from clients either by the certificate authority (CA) that signed their certificates
// or by a name in the certificates.
package certificate
