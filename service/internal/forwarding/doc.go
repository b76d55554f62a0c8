// Package forwarding passes requests on to other members, mostly to the leader, and owns the connections to them.
package forwarding
