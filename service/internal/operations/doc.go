// Package operations defines each type of data request: how it is validated, how it is encoded as a command, and how
// its response is built. The package has no state.
//
// A request can arrive as a unary gRPC call, on the pipeline stream or over HTTP, and must behave alike on each route.
// So each type is defined only here, and the routes add sessions, limits and forwarding. A new operation touches these
// places:
//
//  1. api/driftless.proto: add its messages, its method in a new service, and its fields in Question and Answer.
//  2. statemachine/kv: add its command, if it needs one. No member may propose the command before all can apply it.
//  3. This package: add its type, and a case in [Of].
//  4. service/internal/requests/unary.go: add its unary method. Register the new service in service/grpc.go.
//  5. service/internal/guard/needs.go: declare the permissions that it needs.
//  6. service/internal/forwarding/serve.go: add the new service's client to Member. If the operation only reads, list it
//     in isRepeatable, or else a forwarded request is not retried after a lost response.
//  7. client/keyvalue.go: add its method. The code for retries, sessions and spans is shared.
//
// HTTP and the command line only convert arguments and results. To offer the operation there, add a route to package
// httpapi that calls the unary method, and a command to cmd/driftless/internal/keys that calls the client.
package operations
