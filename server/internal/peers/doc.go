// Package peers carries Raft messages between a server and the other members.
//
// Raft tolerates lost messages, but a late heartbeat can cause an election. So a slow or dead peer must never block the
// server's main loop, and heartbeats must not wait behind megabytes of log entries on a narrow network path.
//
// A [Link] dials one peer and sends to it, and an [Acceptor] receives from all peers. Two servers therefore have two
// connections, each of which carries frames in one direction:
//
//	server 1                                       server 2
//	Link to 2  --- handshake, Info, frames ---->   Acceptor
//	           <-- handshake reply, receipts ---
//	Acceptor   <-- handshake, Info, frames -----   Link to 1
//	           --- handshake reply, receipts -->
//
// A frame is the unit of sending: a Raft message, an [Info], a digest, a [TracedEntry] or a request for a receipt. Bulk
// data are the frames that carry log entries or chunks of a snapshot. A receipt is one byte with which the acceptor
// confirms, on request, that it has read all earlier frames. Receipts let a link limit the bulk data in the network to
// a window.
//
// handshake.go describes the bytes of the handshake, invitation.go those of invitations, bulk.go those of receipts, and
// window.go how the window is sized.
//
// # Invariants
//
//   - No call that queues a frame waits for the network. A link whose queue is full drops messages, which Raft sends
//     again.
//   - Entries and chunks keep their order. Other frames overtake them and, if the peer sends receipts, normally wait
//     for little more than a round trip.
//   - A link sends no frame until the server has compared its data directory with what that peer remembers of the
//     directory.
//   - A message is delivered only if it names the member that made the handshake as its sender, and only if it comes
//     from that member's latest known boot (the latest start of its process).
//   - Every protocol version since the first is supported, and unknown fields at the end of a handshake reply or an
//     [Info] are ignored.
package peers
