// Package certificate reloads TLS certificates from their files, so that they can be renewed without a restart. It also
// issues certificates.
//
// Peers and clients are told apart by the authority that signed their certificates, or by a
// name in them: a client's certificate is never accepted from a peer.
//
// The project's own: programs that use this package keep working, but build nothing new on it.
package certificate
