// Package peers connects a server with the other members. A [Link] dials one peer and sends to it, and an [Acceptor]
// receives from all of them. So two servers have two connections, each of which carries frames in one direction.
// handshake.go describes the bytes.
//
// # Invariants
//
//   - No call that queues a frame waits for the network. A link whose queue is full drops messages: Raft sends again.
//   - Entries and chunks keep their order. Other frames overtake them, and wait for little more than a round trip.
//   - A link sends no frame until the server has compared its directory with what that peer remembers of it.
//   - A message is delivered only in the name of the member that made the handshake, and only from its latest boot.
//   - Every protocol since the first is spoken, and unknown fields at the end of a reply or an [Info] are ignored.
package peers
