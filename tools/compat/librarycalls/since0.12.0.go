//go:build !before0.12.0

package main

import "github.com/driftless-raft/driftless/server"

func init() {
	sentinels["server.ErrNotLeader"] = server.ErrNotLeader
	scenarios["one-key"] = watchOneKey
}

func watchOneKey(s *scenario) {
	c := s.startStore("ab", "a")
	s.noteEvent("WatchKey", c.WatchKey(s.ctx, "a", 0))
	s.noteEvent("WatchKey without a key", c.WatchKey(s.ctx, "", 0))
}
