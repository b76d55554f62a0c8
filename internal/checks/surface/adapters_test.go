//go:build slow

package surface

import "testing"

// The adapters are a module of their own, so this test downloads and compiles the libraries that they adapt.
func TestTheAdaptersKeepTheirPromises(t *testing.T) {
	compile(t) // or what has been changed since is not noticed
	m, err := compileModule(root + "/adapters")
	if err != nil {
		t.Fatal(err)
	}
	m.names(t, Released(t, "adapters")).Check(t, "adapters", *update)
}
