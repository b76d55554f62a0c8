// Package requests takes writes, reads and queries to the server, and returns their answers.
//
// A write goes one way, which write.go shows: it is checked, admitted, proposed and answered. gRPC, HTTP and
// the server's own program all come here. The pipeline takes the same steps for many requests at once.
package requests
