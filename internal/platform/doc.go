// Package platform has what differs between the systems on which a server runs: file locks and the network file systems
// that break them, the clock of a virtual machine, and the CPU time of this process.
package platform
