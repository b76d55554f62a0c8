// Package store is the key-value machine, and all that only a key-value service has: watches, lists, locks, the
// expiry of keys and the quota.
//
// A [Machine] is what the server applies commands to. A [Store] serves it to clients, and makes its own writes
// through package requests. A service with a custom machine has neither.
package store
