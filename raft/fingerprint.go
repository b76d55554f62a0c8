package raft

// Fingerprint stands for what the core does: every core with the same one has the same
// effects. It changes with a rule, and not with a word; raft/CHANGES.md lists the
// changes. It is written by `go test ./internal/checks/laws -run Core -update`.
const Fingerprint = "19cf77aecf94bec0"
