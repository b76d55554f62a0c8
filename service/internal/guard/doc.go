// Package guard authorizes requests, by the client's certificate, the list of operators and the access rules (ACL).
//
// A request may be forwarded to another member, a call may last for days, and the access rules may change at any time.
// The package keeps these invariants:
//
//   - A request is authorized by the server at which it arrives, before it is served or forwarded. A forwarded request
//     carries the certificate of the forwarding server, which is an operator's, so the receiver allows it everything.
//   - What the package does not know is denied. A method that it does not list is only for operators, as is such a type
//     of request under access rules, and unknown fields are removed from a limited caller's request before that request
//     is forwarded.
//   - A change of the access rules also applies to the calls that are in progress, but a write that was already
//     proposed may still take effect.
//
// Authorization has two stages. [Guard.Admit] decides whether a caller may begin a call at all. If access rules limit
// the caller, the call gets a [Permit], which then checks the request's keys against the caller's rights. "Rights" are
// what docs/operate/access.md calls permissions.
package guard
