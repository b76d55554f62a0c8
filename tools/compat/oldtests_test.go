package main

import (
	"slices"
	"testing"
)

func TestAnExceptionNeedsATestOfToday(t *testing.T) {
	const list = `# 0.8.0 is a release.
0.8.0 a.TestShown tools/compat.TestAnExceptionNeedsATestOfToday
0.8.0 a.TestUnshown tools/compat.TestThatIsMissing
0.8.0 a.TestAlone
0.9.0 a.TestLater tools/compat.TestAnExceptionNeedsATestOfToday`
	got, complaints := readExceptions(list, "0.8.0", "../..")
	if want := []string{"a.TestShown"}; !slices.Equal(got, want) || len(complaints) != 2 {
		t.Errorf("got %q and the complaints %q, want %q and two complaints", got, complaints, want)
	}
}

func TestOnlyTheTestsThatUseJustTheExportedAPIAreKept(t *testing.T) {
	const raft = modulePath + "/raft"
	files := map[string][]byte{
		"helpers_test.go": []byte(`package raft_test
import "` + raft + `"
type fake struct{}
func (fake) Optional() { raft.Hook() }
func private() { raft.Hook() }
func exported() { _ = raft.Node{} }`),
		"raft_test.go": []byte(`package raft_test
import "` + modulePath + `/internal/harness/slow"
func TestIndirect() { private() }
func TestIncomplete() { _ = fake{} }
func TestInternal() { slow.Test(nil) }
func TestUnwanted() {}
func TestExported() { exported() }`),
	}
	exported, err := newPruner(t.Context(), "../..", []string{raft})
	if err != nil {
		t.Fatal(err)
	}
	err = exported.prune(files, func(name string) bool { return name == "TestUnwanted" })
	got, want := testsIn("raft", files["raft_test.go"]), []string{"raft.TestExported"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}

func TestAPackageThatFailsOutsideOfItsTestsIsAFailure(t *testing.T) {
	results, _ := readTestEvents(`{"Action":"build-output","Output":"undefined"}
{"Action":"fail","Package":"` + modulePath + `/raft"}`)
	if got, want := results["raft"], (testResult{"fail", "undefined"}); got == nil || *got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}
