// Package admin serves a server's admin port: a page with the live cluster, metrics for Prometheus, health checks for
// Kubernetes, profiles, the flight recorder, and the log level, which can be changed. The port has no authentication:
// only operators should be able to reach it.
//
//	a, err := admin.New(&admin.Config{Server: s, Address: "127.0.0.1:7500"})
//	…
//	err = a.Close(ctx)
//
// [Traces] creates the tracer provider for [github.com/driftless-raft/driftless/service] and its client.
//
// Stable: programs that use this package keep working in every later release.
package admin
