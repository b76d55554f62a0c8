// Package virtualtime runs tests in the virtual time of package synctest, and says so in their output.
package virtualtime

import (
	"fmt"
	"testing"
	"testing/synctest"
)

// Test is [synctest.Test] with a line of output, by which .ci/tests knows that it must not retry a failure. A busy
// machine cannot make such a test miss a deadline, so one that fails only now and then has found a race.
func Test(t *testing.T, test func(*testing.T)) {
	t.Helper()
	fmt.Fprintln(t.Output(), "this test runs in virtual time")
	synctest.Test(t, test) //nolint:forbidigo // every other test comes through here
}
