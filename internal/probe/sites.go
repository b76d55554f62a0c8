package probe

// A Site is a place in the product's code: a guard, or a statement at which goroutines meet. The simulator's build adds
// them to copies of the files.
type Site struct {
	File    string
	Line    int
	IsGuard bool
	// ID stays the same when other functions change.
	ID uint32
	// Outcomes belong to the simulator.
	Outcomes [2]Outcome
}

// An Outcome is one way through a site.
type Outcome struct {
	Visits int
	// TrapAt is the number of the next visit that the simulator wants to hear of, and Before the number of visits when
	// it last chose that.
	TrapAt, Before int
}

// Sites lists all sites that are registered in this binary.
var Sites []*Site

// Register adds the sites of a file.
func Register(file string, sites []Site) []Site {
	for i := range sites {
		sites[i].File = file
		Sites = append(Sites, &sites[i])
	}
	return sites
}

// Guard visits the site, and returns its argument.
func (s *Site) Guard(holds bool) bool {
	if holds {
		Visit(s, 1)
	} else {
		Visit(s, 0)
	}
	return holds
}

// Pass visits the site.
func (s *Site) Pass() { Visit(s, 0) }
