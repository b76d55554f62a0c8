//go:build !stacksim

package probe

// Enabled says whether this program is the simulator.
const Enabled = false
