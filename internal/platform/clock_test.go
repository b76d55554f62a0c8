package platform

import "testing"

func TestOnlyAProcessorThatSaysSoIsPhysical(t *testing.T) {
	for cpuinfo, want := range map[string]Machine{
		"processor\t: 0\nflags\t\t: fpu tsc hypervisor lahf_lm\n":    Virtual,
		"processor\t: 0\nflags\t\t: fpu tsc vmx\nvmx flags\t: ept\n": Physical,
		"processor\t: 0\nFeatures\t: fp asimd evtstrm\n":             Unknown, // arm64
		"": Unknown,
	} {
		if got := machineOf(cpuinfo); got != want {
			t.Errorf("%q is taken for %s, want %s", cpuinfo, got, want)
		}
	}
}
