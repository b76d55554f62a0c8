package clusterview

import (
	"fmt"
	"slices"
)

// crashLoopRestarts is the number of recent restarts that counts as a crash loop. It is more than an upgrade and its
// rollback need.
const crashLoopRestarts = 4

func (s *Server) keepsRestarting() bool { return s.Restarts >= crashLoopRestarts }

// noteRestarts records for each member the highest number of restarts that any peer has seen.
func (c *Status) noteRestarts() {
	for i := range c.Servers {
		for _, m := range c.Servers[i].Answer.GetMembers() {
			isIt := func(s Server) bool { return s.ID == m.GetId() && s.Incarnation == m.GetIncarnation() }
			if at := slices.IndexFunc(c.Servers, isIt); at >= 0 {
				c.Servers[at].Restarts = max(c.Servers[at].Restarts, m.GetRestarts())
			}
		}
	}
}

// checkRestarts finds servers in a crash loop, which look healthy between their crashes.
func checkRestarts(c *Status) (found []Finding) {
	for i := range c.Servers {
		if s := &c.Servers[i]; s.keepsRestarting() {
			found = append(found, Finding{
				Kind: RestartLoop, Level: Degraded, Servers: []uint32{s.ID}, Text: fmt.Sprintf("Server %d keeps restarting.", s.ID),
				Advice: fmt.Sprintf("It has done so %d times in ten minutes. Unless that was intended, read its log, "+
					"and check the kernel log for out-of-memory kills.", s.Restarts),
			})
		}
	}
	return found
}
