package service

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/raft"
)

// errOf drops the response of a request.
func errOf[R any](_ R, err error) error { return err }

// expectOutcome checks the reason of an error and a part of its message. Without both, there must be no error.
func expectOutcome(t testing.TB, err error, reason, message string) {
	t.Helper()
	if got, _ := errorinfo.Reason(err); got != reason || (err == nil) != (reason+message == "") || !strings.Contains(status.Convert(err).Message(), message) {
		t.Errorf("got %s %v, want %s %q", got, err, reason, message)
	}
}

func mustSucceed(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// expectDuration checks how much virtual time a function takes.
func expectDuration(t testing.TB, want time.Duration, do func()) {
	t.Helper()
	begun := time.Now()
	if do(); time.Since(begun) != want {
		t.Errorf("it took %v, want %v", time.Since(begun), want)
	}
}

// expectMembers compares the members that a server knows with a text such as "1 voter, 2 learner".
func expectMembers(c *VirtualCluster, id raft.ID, want string) {
	c.Helper()
	var members []string
	for _, m := range c.Status(id).Members {
		members = append(members, fmt.Sprint(uint32(m.ID), map[bool]string{true: " voter", false: " learner"}[m.Voter]))
	}
	if got := strings.Join(members, ", "); got != want {
		c.Errorf("the members are %q, want %q", got, want)
	}
}

// reasonAndText returns "REASON: text" for an error of the service, and nothing for nil.
func reasonAndText(err error) string {
	if err == nil {
		return ""
	}
	reason, _ := errorinfo.Reason(err)
	return reason + ": " + status.Convert(err).Message()
}

func expectLogged(c *VirtualCluster, id raft.ID, text string, times int) {
	c.Helper()
	if got := c.Logged(id).Lines(text); len(got) != times {
		c.Errorf("server %d has logged %q, want %d times %q", id, got, times, text)
	}
}

// expectDataFile compares a file in the directory of server 1. One that is missing counts as empty.
func expectDataFile(c *VirtualCluster, name, want string) {
	c.Helper()
	if got, _ := c.ReadFile(1, memcluster.Path(name)); string(got) != want {
		c.Errorf("%s holds %q, want %q", name, got, want)
	}
}
