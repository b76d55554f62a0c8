// Package apierror creates the errors that clients receive.
//
// A client must be able to tell from an error whether to retry, and whether its write may have been applied, over gRPC
// and HTTP alike. So each error is a gRPC status that carries a reason of package protocol, such as NO_LEADER. One
// table maps each reason to a gRPC code, an HTTP status and a retry delay, and the table in docs/reference/errors.md is
// generated from it.
//
// [New] creates an error from a reason, and [Of] converts the errors of the server and the key-value store.
package apierror
