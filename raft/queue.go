package raft

// The node's queues are arrays that begin with the oldest element, and are filled with zeros after the newest. Ring
// buffers would avoid moving elements, but could hold the same queue at different positions. With plain arrays, equal
// states are equal in memory, so a node that was loaded through [Node.Fields] equals the original by ==. The queues are
// short while the cluster keeps up, so moving their elements costs little.

// dropOldest removes the first elements of a queue, moves the other elements to the front, and zeroes the rest.
func dropOldest[T number](queue []T, dropped uint32) {
	kept := copy(queue, queue[dropped:])
	clear(queue[kept:])
}
