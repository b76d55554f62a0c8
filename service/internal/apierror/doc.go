// Package apierror makes the errors that clients get. Each has a reason of package protocol, with one code for gRPC
// and one status for HTTP.
package apierror
