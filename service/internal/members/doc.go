// Package members serves the operators' requests that bootstrap a cluster, change its membership, transfer its
// leadership, take a snapshot and finalize an upgrade. Given a list of members, it also bootstraps or joins the cluster
// without an operator.
//
// Most of these procedures take several steps, and the leader, the server or the client may fail between any two of
// them. So the package follows three rules:
//
//   - A request names a goal, and each step is derived from the server's current status. A client can therefore repeat a
//     request until it succeeds, and a new leader continues where the old leader stopped.
//   - A membership change or a transfer that fails after a step may have been taken says so in its error, by the detail
//     [protocol.Begun] or the reason [protocol.OutcomeUnknown]. Storing a joining server's identity is no such step,
//     nor is the completed transfer before a leader's removal.
//   - If a membership change or a transfer finds its goal reached already, the server first confirms that it knows the
//     current leader, because a server that is cut off may have an outdated status.
//
// A server is empty until it has an identity, which consists of a cluster ID, a member ID and an incarnation. It gets
// its identity once, from [Manager.Bootstrap] or from [Manager.Join].
//
// The operator's side is described in docs/operate/members.md.
package members
