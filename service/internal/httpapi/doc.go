// Package httpapi serves clients that speak HTTP and JSON, such as curl. They may use any server: a follower forwards
// the requests that only the leader can serve.
package httpapi
