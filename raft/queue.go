package raft

// The node's queues are arrays that begin with the oldest element, and are filled with zeros after the newest. Ring
// buffers would avoid moving elements, but could hold the same queue at different positions. With plain arrays, equal
// states are equal in memory, so a node that was loaded through [Node.Fields] compares equal to the original with ==.
// The queues are short while the cluster keeps up, so moving their elements costs little.

// dropOldest removes elements from the front of queue, as many as the parameter dropped says. It moves the remaining
// elements to the front, and zeroes the places that become free.
func dropOldest[T number](queue []T, dropped uint32) {
	kept := copy(queue, queue[dropped:])
	clear(queue[kept:])
}
