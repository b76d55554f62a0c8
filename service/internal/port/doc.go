// Package port holds the connections of clients. It shares one port between gRPC and HTTP, tells who has called,
// paces what goes to members, and notices a connection that falls silent.
package port
