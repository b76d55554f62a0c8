package formation

// Moved returns the observed members of a server's cluster whose address for peers is not the one that the server knows.
// If all have moved, the log can't tell anybody, and only their statuses do.
func Moved(own Observed, seen Observations) (moved []Observed) {
	for _, other := range seen.Servers {
		s := other.Status
		if !own.hasCluster() || s.GetCluster() != own.Status.GetCluster() || s.GetId() == own.Status.GetId() {
			continue
		}
		known := memberWithID(own.Status, s.GetId())
		if known != nil && known.GetIncarnation() == s.GetIncarnation() && s.GetAddress() != known.GetAddress() {
			moved = append(moved, other)
		}
	}
	return moved
}
