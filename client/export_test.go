package client

// InUse counts what a client holds for requests, which is nothing once all callers have returned.
func (c *Client) InUse() (changes, searches, calls int) {
	c.servers.mutex.Lock()
	known := c.servers.known
	c.servers.mutex.Unlock()
	for _, s := range known {
		s.mutex.Lock()
		if p := s.pipeline; p != nil {
			p.mutex.Lock()
			calls += len(p.waiting)
			p.mutex.Unlock()
		}
		s.mutex.Unlock()
	}
	return len(c.sessions.inUse), len(c.servers.search.searching), calls
}

// ChangesMax is how many changes are in progress at a time.
const ChangesMax = changesMax

// HoldSearch keeps callers from finding the leader, as an outage does.
func (c *Client) HoldSearch() (release func()) {
	c.servers.search.searching <- struct{}{}
	return func() { c.servers.endSearch(true) }
}

// IdleSessions returns how many there are.
func (c *Client) IdleSessions() int { return len(c.sessions.idle) }
