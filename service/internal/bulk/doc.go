// Package bulk moves long data between a server and an operator in pieces: a backup, the backup with which a cluster
// begins, and what the flight recorder has.
package bulk
