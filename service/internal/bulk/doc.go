// Package bulk streams data that may be too large for one gRPC message between a server and an operator's tools. It
// sends backups and the flight recorder's files, and it receives the backup from which a new cluster is restored.
//
// The data travels in pieces. Receiving a backup is called staging: an empty server stores the backup, and a later
// bootstrap request refers to it by its ID.
package bulk
