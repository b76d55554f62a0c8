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

func TestOnlyTheTestsThatNeedSomethingLostArePruned(t *testing.T) {
	const raft = modulePath + "/raft"
	files := map[string][]byte{
		"inner_test.go": []byte(`package raft
import "` + modulePath + `/internal/harness/slow"
type Shared struct{}
type fake struct{}
func (fake) Optional() { gone() }
func helper() { gone() }
func TestIndirect() { helper() }
func TestIncomplete() { _ = fake{} }
func TestInternal() { slow.Test(nil) }
func TestUnwanted() {}
func TestInner() { _ = Node{} }`),
		"outer_test.go": []byte(`package raft_test
import "` + raft + `"
func TestOuter() { _ = raft.Shared{} }`),
	}
	today, err := newCompiler(t.Context(), "../..", []string{raft})
	if err != nil {
		t.Fatal(err)
	}
	old := &goPackage{ImportPath: raft, TestGoFiles: []string{"inner_test.go"}, XTestGoFiles: []string{"outer_test.go"}}
	err = today.prune(old, files, func(name string) bool { return name == "TestUnwanted" })
	got, want := testsIn("raft", files["inner_test.go"], files["outer_test.go"]), []string{"raft.TestInner", "raft.TestOuter"}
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
