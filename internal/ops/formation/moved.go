package formation

// Moved returns the observed members of a server's cluster whose peer address differs from the address that the server
// knows. If all members have moved, the log can't spread the new addresses, so only their statuses reveal them.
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
