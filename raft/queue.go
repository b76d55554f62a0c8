package raft

// The node's queues are arrays with the oldest element first, and with zeros after the newest. They are no rings,
// so that each state has one form in memory: a node that was loaded through [Node.Fields], as from a journal, is
// equal to the original by ==. Queues are short while the cluster keeps up, so moving their elements costs little.

// dropOldest removes the first elements of a queue, and clears the places that this frees at its end.
func dropOldest[T number](queue []T, dropped uint32) {
	kept := copy(queue, queue[dropped:])
	clear(queue[kept:])
}
