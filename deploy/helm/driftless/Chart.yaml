apiVersion: v2
name: driftless
description: A replicated key-value store on a Raft that doesn't drift
type: application
version: 0.15.0
appVersion: v0.15.0
kubeVersion: ">=1.32.0-0"
home: https://github.com/driftless-raft/driftless
sources:
  - https://github.com/driftless-raft/driftless
keywords: [raft, consensus, key-value]
