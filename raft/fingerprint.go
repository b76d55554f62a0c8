package raft

// Fingerprint is a hash of the core's behaviour on a fixed set of inputs. It changes when the behaviour changes, but
// not when comments or private names do. raft/CHANGES.md lists the changes. The constant is written by
// `go test ./internal/harness/checks/laws -run Core -update`.
const Fingerprint = "19cf77aecf94bec0"
