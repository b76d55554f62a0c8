// Package samples has commands, streams and certificates for tests that need no whole service.
package samples
