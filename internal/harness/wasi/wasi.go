// Package wasi runs tests as WebAssembly, in a runtime written in Go, so that another
// architecture needs nothing but Go.
package wasi

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"
)

// Test builds the current package's tests for wasip1 and runs the named one
// with an environment. It returns the output, and an error if the test failed.
// With go test -short the calling test is skipped.
func Test(t *testing.T, name string, environment map[string]string) (output string, err error) {
	t.Helper()
	if testing.Short() {
		t.Skip("building takes a while: go test without -short")
	}
	file := filepath.Join(t.TempDir(), "wasi.test")
	build := exec.CommandContext(t.Context(), "go", "test", "-c", "-ldflags=-s -w", "-o", file, ".")
	build.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm")
	if said, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", build, err, said)
	}
	return Run(t, file, []string{"wasi.test", "-test.v", "-test.run=^" + name + "$"}, environment)
}

// Run runs a wasip1 program with arguments and an environment. It returns the
// output, and an error if the program failed.
func Run(t *testing.T, file string, arguments []string, environment map[string]string) (output string, err error) {
	t.Helper()
	program, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	runtime := wazero.NewRuntime(t.Context())
	defer func() { _ = runtime.Close(t.Context()) }() // The runtime has nothing to save.
	wasi_snapshot_preview1.MustInstantiate(t.Context(), runtime)
	var written bytes.Buffer
	configuration := wazero.NewModuleConfig().WithStdout(&written).WithStderr(&written).
		WithArgs(arguments...).WithSysWalltime().WithSysNanotime()
	for key, value := range environment {
		configuration = configuration.WithEnv(key, value)
	}
	_, err = runtime.InstantiateWithConfig(t.Context(), program, configuration)
	if err != nil && strings.Contains(err.Error(), "exit_code(0)") {
		err = nil // a Go program's normal exit
	}
	return written.String(), err
}
