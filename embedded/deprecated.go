package embedded

import "github.com/driftless-raft/driftless/raft"

// Ports is the name of [Dependencies] in release 0.6.0.
//
// Deprecated: use Dependencies.
type Ports = Dependencies

// Vocabulary is the name of [ShellExtension] in release 0.6.0.
//
// Deprecated: use ShellExtension.
type Vocabulary = ShellExtension

// ClusterServes is the name of [ClusterExists] in release 0.6.0.
//
// Deprecated: use ClusterExists.
const ClusterServes = ClusterExists

// MemberForgotten is the name of [MemberExists] in release 0.6.0.
//
// Deprecated: use MemberExists.
const MemberForgotten = MemberExists

// Format is the name of [Node.Init] in release 0.6.0.
//
// Deprecated: use Init.
func (n *Node) Format(settings *Settings, deps *Dependencies, memory *Memory) bool {
	return n.Init(settings, deps, memory)
}

// Found is the name of [Node.CheckAndBootstrap] in release 0.6.0.
//
// Deprecated: use CheckAndBootstrap.
func (n *Node) Found(tag uint32, identity *raft.Identity, c *raft.Configuration) {
	n.CheckAndBootstrap(tag, identity, c)
}

// Enter is the name of [Node.CheckAndJoin] in release 0.6.0.
//
// Deprecated: use CheckAndJoin.
func (n *Node) Enter(tag uint32, identity *raft.Identity) { n.CheckAndJoin(tag, identity) }

// Format is the name of [Executor.Init] in release 0.6.0.
//
// Deprecated: use Init.
func (e *Executor) Format(p Processor) { e.Init(p) }

// Format is the name of [Shell.Init] in release 0.6.0.
//
// Deprecated: use Init.
func (s *Shell) Format(n *Node, c Console) { s.Init(n, c) }

// Type is the name of [Shell.HandleByte] in release 0.6.0.
//
// Deprecated: use HandleByte.
func (s *Shell) Type(b byte) { s.HandleByte(b) }

// May is the name of [Output.MayDrive] in release 0.6.0.
//
// Deprecated: use MayDrive.
func (o *Output) May(n *Node) bool { return o.MayDrive(n) }
