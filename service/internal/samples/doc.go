// Package samples provides commands, fake gRPC streams and TLS settings for tests of the service's packages. It does
// not import package service, so tests that run no whole service can use it.
package samples
