// Package failures tells the flight recorder about failed requests, and reports a problem if requests keep failing.
//
// If a server reported only the failures whose cause it recognizes, it would look healthy during any failure that
// nobody has foreseen. So failures are counted where responses leave the server, whatever their reason, and `driftless
// explain` knows of all of them. Health checks, administrative requests, redirects, and callers who give up quickly are
// not counted.
//
// A [Counter] counts the failed requests, and [Causes] adds a cause where the service knows it. [Symptoms] and
// [Certificates] report a problem once failures have gone on for a while, as docs/reference/problems.md describes.
// Requests that are invalid, denied by access rules or rejected during a restore raise no problem. The problem clears 5
// seconds after the last failure, or within a minute if requests are rare.
package failures
