// Package port owns the connections of clients, and deals with the problems that belong to a connection rather than to
// a request:
//
//   - gRPC and HTTP/1 share one TCP port. A [Mux] hands each connection to the server of its protocol.
//   - A crowd of clients must not starve the server. The Mux limits the open connections, and makes TLS handshakes
//     and uploads take turns.
//   - Authorization needs to know the caller. [GRPCCaller] and [HTTPCaller] return the client's certificate.
//   - Forwarded requests must not delay Raft's heartbeats. [ToMember] and [UnaryPacing] pace the traffic between members.
//   - A dead client must not be given a lock. [WatchCaller] notices when a connection falls silent.
//
// Each concern wraps the connection in a layer of its own. From the top, an accepted connection has these layers:
//
//	pacedConnection      gRPC only: paces writes, sends pings, and counts reads
//	peekedConnection     unless TLS has negotiated the protocol: replays the first bytes
//	tls.Conn             TLS only
//	queuedConnection     TLS only: holds the handshake's turn
//	expiringConnection   closes the connection when the client's certificate expires
//	countedConnection    counts towards the limit of open connections, and takes turns
//	the TCP socket
//
// Each layer below pacedConnection has a NetConn method, so that the socket can be found from above.
package port
