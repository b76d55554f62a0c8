// Package forwarding passes requests on to other members, mostly to the leader, and owns the connections to those
// members.
//
// Only the leader can serve a write, but a client may be unable to find or reach the leader. Requests are forwarded in
// two ways:
//
//   - HTTP requests and calls from the embedding application go through [Serve], which tries this server first, then the
//     leader, and retries.
//   - A gRPC client finds the leader and retries by itself. If it can't reach a member, it asks another member to forward
//     the call, which [Forwarder.Unary] and [Forwarder.Stream] do without retrying.
//
// Both ways keep these invariants:
//
//   - A request is forwarded at most one hop, so it can't circle between servers that disagree about the leader.
//   - A request is authorized before it is forwarded, because the receiver sees only this server's certificate.
//   - A request names this server's cluster, so that another cluster at the same address refuses it. See [ClusterCheck].
//   - If the response to a unary request is lost, the error is [protocol.OutcomeUnknown] or that of the caller's ended
//     context, and not a refusal. Serve retries such a request only if repeating it is harmless, as it is for a read of
//     keys, or for a write in a session.
package forwarding
