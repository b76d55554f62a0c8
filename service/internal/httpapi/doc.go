// Package httpapi serves the HTTP/JSON API, for clients such as curl that have no Driftless library. The routes are
// described in docs/reference/api.md.
//
// Such a client can't be expected to find the leader or to ride out an election, and its requests are often typed by
// hand. So the [Gateway] does more than convert between JSON and the messages of package api:
//
//   - A client may use any server. A follower forwards the requests that only the leader can serve, and the gateway
//     retries temporary failures for a limited time.
//   - A request with a parameter that its route does not take is refused. Otherwise a typing mistake could turn a safe
//     write into an unsafe one.
//   - Every error is a JSON object with a reason of package protocol. A stream that has already sent status 200 reports
//     its error in its last line.
package httpapi
