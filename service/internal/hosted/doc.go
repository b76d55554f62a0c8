// Package hosted puts a table of sessions around a state machine, so that a repeated command applies once. It holds a
// program's own machine, and package store builds the key-value machine on it.
package hosted
