package gctuning

import (
	"os"
	"runtime/debug"
	"testing"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

func TestTheCollectorKeepsWithinTheControlGroupUnlessTheUserHasChosen(t *testing.T) {
	before := debug.SetMemoryLimit(-1)
	defer debug.SetMemoryLimit(before)
	t.Setenv("GOMEMLIMIT", "off")
	if setMemoryLimit(memlimit.Limit(10 << 30)); debug.SetMemoryLimit(-1) != before {
		t.Error("the user's limit was replaced")
	}
	_ = os.Unsetenv("GOMEMLIMIT")
	if setMemoryLimit(memlimit.Limit(10 << 30)); debug.SetMemoryLimit(-1) != 9<<30 {
		t.Errorf("the limit is %d", debug.SetMemoryLimit(-1))
	}
}
