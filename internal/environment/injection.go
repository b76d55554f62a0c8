package environment

import (
	"fmt"
	"reflect"
)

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

// variants holds a func(Environment) F for each registered function of type F, by that function's address. It is
// written only while packages are initialized.
var variants = map[uintptr]any{}

// Register makes a public function that takes no configuration available to [In]. Its package calls this from init.
func Register[F any](public F, variant func(Environment) F) {
	variants[reflect.ValueOf(public).Pointer()] = variant
}

// In returns a public function as it runs in an environment. It panics if the function's package has not registered it.
func In[F any](e Environment, public F) F {
	variant, is := variants[reflect.ValueOf(public).Pointer()].(func(Environment) F)
	if !is {
		panic(fmt.Sprintf("environment: this %T is not registered", public))
	}
	return variant(e)
}
