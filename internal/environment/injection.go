package environment

// A Slot holds the environment of a public configuration. The configuration embeds it under an alias that is not
// exported, so only this module can reach it, and it is copied with the configuration.
type Slot struct{ environment *Environment }

func (s *Slot) slot() *Slot { return s }

// A Configuration embeds a [Slot], as server.Config and client.Config do.
type Configuration interface{ slot() *Slot }

// Set gives a configuration its environment.
func Set(c Configuration, e Environment) { c.slot().environment = &e }

// Of returns the environment of a configuration, by default the operating system.
func Of(c Configuration) Environment {
	if e := c.slot().environment; e != nil {
		return *e
	}
	return Environment{}
}
