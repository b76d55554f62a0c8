package kv

// ForgottenError is the name of [CompactedError] in release 0.6.0.
//
// Deprecated: use CompactedError.
type ForgottenError = CompactedError
