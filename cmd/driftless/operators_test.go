package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/keys"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/ops/operator"
)

// servers starts empty servers without certificates, and returns ID=ADDRESS of each.
func (u *user) servers(first, count int) (places []string, ends []func()) {
	u.Helper()
	for id := first; id < first+count; id++ {
		places = append(places, fmt.Sprintf("%d=%s", id, addressOf(u.port+100+id)))
		ends = append(ends, u.serve("--directory", u.disk(id), "--address", addressOf(u.port+100+id), "--peer-address", addressOf(u.port+id),
			"--segment-bytes", testSegmentBytes))
	}
	for _, p := range places {
		u.awaitListener(address(p))
	}
	return places, ends
}

// awaitListener waits until a server accepts connections at an address.
func (u *user) awaitListener(address string) {
	u.Helper()
	u.until("a server listens", func() bool {
		connection, err := net.Dial("tcp", address)
		return err == nil && connection.Close() == nil
	})
}

// startSingleServer starts a cluster of one server, and makes it the current context.
func (u *user) startSingleServer() (end func()) {
	u.Helper()
	places, ends := u.servers(1, 1)
	u.mustRun("context add one " + address(places[0]))
	u.mustRun("cluster bootstrap " + places[0])
	return ends[0]
}

func (u *user) disk(id int) string { return filepath.Join(u.home, fmt.Sprint(id)) }

// address is where a server of [user.servers] serves clients.
func address(place string) string {
	_, at, _ := strings.Cut(place, "=")
	return at
}

func TestOperatorsCreateChangeBackUpAndRestoreAClusterOfServers(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("takes some seconds: go test without -short")
	}
	t.Parallel()
	u := newUser(t)
	places, ends := u.servers(1, 4)
	u.mustRun("context add first " + address(places[0]) + " " + address(places[1]))
	var created operator.MembershipResult
	if err := json.Unmarshal([]byte(u.mustRun("cluster bootstrap --json "+strings.Join(places[:3], " "))), &created); err != nil {
		t.Fatal(err)
	}
	if code, _, said := u.run("cluster bootstrap " + places[3] + " " + places[0]); code != cli.ExitRefused || !strings.Contains(said, "no cluster was created") {
		t.Errorf("founding a second one with its server: exit code %d, %s", code, said)
	}
	u.mustRun("kv put a 1")
	u.mustRun("kv put b 2")

	u.mustRun("cluster add " + places[3])
	u.awaitVoters(4)
	if code, _, said := u.run("cluster replace 1=" + address(places[3])); code != cli.ExitRefused || !strings.Contains(said, "server 1 is alive") {
		t.Errorf("replacing a server that is alive: exit code %d, %s", code, said)
	}
	ends[3]()
	if err := os.RemoveAll(u.disk(4)); err != nil {
		t.Fatal(err)
	}
	u.servers(4, 1)
	if code, _, said := u.run("cluster bootstrap " + places[3]); code != cli.ExitRefused || !strings.Contains(said, "cluster replace 4=") {
		t.Errorf("founding a cluster of a member that has lost its disk: exit code %d, %s", code, said)
	}
	u.mustRun("cluster replace " + places[3])
	u.awaitVoters(4)
	if got := u.mustRun("cluster transfer 4"); got != "server 4 leads" {
		t.Errorf("transfer: %q", got)
	}
	u.mustRun("cluster remove 4")
	u.awaitVoters(3)
	u.mustRun("cluster snapshot")

	backup := filepath.Join(u.home, "backup")
	u.mustRun("cluster backup " + backup)
	if text, err := os.ReadFile(backup); err != nil || u.mustRun("cluster backup -") != strings.TrimSpace(string(text)) {
		t.Errorf("a backup on standard output differs from one in a file (%v)", err)
	}
	if code, _, said := u.run("cluster backup " + backup); code != cli.ExitUsage || !strings.Contains(said, "exists already") {
		t.Errorf("a backup over another: exit code %d, %s", code, said)
	}
	other, _ := u.servers(5, 1)
	var back operator.RestoreResult
	if err := json.Unmarshal([]byte(u.mustRun("cluster restore --json "+backup+" "+other[0])), &back); err != nil {
		t.Fatal(err)
	}
	if back.Restored != 2 || back.Present != 0 || back.Cluster == created.Cluster {
		t.Errorf("restored: %+v; the old cluster was %s", back, created.Cluster)
	}
	u.mustRun("context add second " + address(other[0]))
	if got := u.mustRun("kv list"); got != "a\t1\nb\t2" {
		t.Errorf("the new cluster has %q", got)
	}
	if got := u.mustRun("cluster status --context first"); !strings.Contains(got, created.Cluster) {
		t.Errorf("the first is %q", got)
	}
}

func TestTheLastServerThatIsLeftGivesWhatItKnowsToANewCluster(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("takes some seconds: go test without -short")
	}
	t.Parallel()
	u := newUser(t)
	places, ends := u.servers(1, 3)
	u.mustRun("context add left " + address(places[1]))
	u.mustRun("context add all " + address(places[0]) + " " + address(places[1]))
	u.mustRun("cluster bootstrap " + strings.Join(places, " "))
	for key := range 10 {
		u.mustRun(fmt.Sprintf("kv put %d value", key))
	}
	knows := func() int { // with exit code 5 without a leader and entries are not applied
		_, out, _ := u.run("kv list --keys --stale 0s --context left")
		return len(strings.Fields(out))
	}
	u.until("a follower has all keys", func() bool { return knows() == 10 })
	u.mustRun("cluster snapshot")
	u.mustRun("kv put last value")
	u.until("a follower has the last key", func() bool { return knows() == 11 })
	ends[0]()
	ends[2]()
	if code, _, said := u.run("cluster backup --context left --timeout 1s -"); code != cli.ExitRefused {
		t.Errorf("there is a backup without a leader, although no stale one was requested: exit code %d, %s", code, said)
	}
	if said := u.watchWarning("left"); !strings.Contains(said, "the watch is waiting for the cluster") {
		t.Errorf("a watch without a leader says %q", said)
	}
	newcomers, _ := u.servers(4, 1)
	if code, _, said := u.run("cluster add --context left --timeout 1s " + newcomers[0]); code != cli.ExitUnknown {
		t.Errorf("a join that was cut off may have gone through: exit code %d, %s", code, said)
	}
	if code, _, said := u.run("cluster add --context left --timeout 1s 6=" + addressOf(u.port+106)); code != cli.ExitRefused {
		t.Errorf("adding a server that does not exist: exit code %d, %s", code, said)
	}
	backup := filepath.Join(u.home, "left")
	// The entry of an election may be in the log, and not known to be committed.
	if code, _, said := u.run("cluster backup --context left " + backup + " --from " + address(places[1])); code != cli.ExitOK && code != cli.ExitUnknown {
		t.Errorf("what the last server has applied is not saved: exit code %d, %s", code, said)
	}
	ends[1]()
	u.servers(2, 1)
	if keys := knows(); keys < 10 {
		t.Errorf("started alone, a server has forgotten its snapshot: it has %d keys", keys)
	}
	u.mustRun("context use left")
	u.until("a read warns exactly if entries are not applied", func() bool { // the server may have stored that all are committed
		code, out, said := u.run("kv get 0 --stale 0s")
		lags := slices.ContainsFunc(u.status().Servers, func(s clusterview.Server) bool { return s.Applied < s.Last })
		return out == "value" && code == cli.ExitOK && strings.Contains(said, "not applied") == lags
	})
	other, _ := u.servers(5, 1)
	u.mustRun("context add other " + address(other[0]))
	if got := u.mustRun("cluster restore " + backup + " " + other[0]); !strings.HasPrefix(got, "put 11 keys") {
		t.Errorf("the new cluster: %s", got)
	}
}

func TestKeysAreReadAndWrittenAsTheirRevisionsDemand(t *testing.T) {
	if testing.Short() {
		t.Skip("starts many processes: go test without -short")
	}
	t.Parallel()
	u := newUser(t)
	usual, err := net.Listen("tcp", addressOf(u.port+101))
	if err != nil {
		t.Fatal(err)
	}
	defer usual.Close()
	if got := u.up("--nodes", "1").Nodes[0].Clients; got != addressOf(u.port+102) {
		t.Errorf("with its port taken the node serves clients at %s", got)
	}
	for _, step := range []struct {
		line string
		code int
		out  string
	}{
		{"kv cas a 0 1", cli.ExitOK, "stored at revision 1\n"},
		{"kv cas a 0 2", cli.ExitFailed, "not stored: \"a\" has revision 1\n"},
		{"kv cas b 7 2", cli.ExitFailed, "not stored: there is no key \"b\"\n"},
		{"kv cas a 1 2 --json", cli.ExitOK, "{\"key\":\"a\",\"done\":true,\"revision\":2}\n"},
		{"kv get a", cli.ExitOK, "2"},
		{"kv get a --json --stale 0s", cli.ExitOK, "{\"key\":\"a\",\"value\":\"2\",\"revision\":2}\n"},
		{"kv put ab 3", cli.ExitOK, "stored at revision 3\n"},
		{"kv put ab", cli.ExitUsage, ""}, // from an empty standard input
		{"kv get ab", cli.ExitOK, "3"},
		{"kv list a --keys", cli.ExitOK, "a\nab\n"},
		{"kv del a", cli.ExitOK, "removed at revision 4\n"},
		{"kv del a", cli.ExitFailed, "there was no key \"a\"\n"},
		{"kv get a", cli.ExitFailed, ""},
		{"kv list", cli.ExitOK, "ab\t3\n"},
	} {
		if code, out, said := u.run(step.line); code != step.code || out != step.out {
			t.Errorf("driftless %s: exit code %d, %q, %s; want %d and %q", step.line, code, out, said, step.code, step.out)
		}
	}
	u.checkWatch()
	put := u.command("kv", "put", "from-stdin")
	put.Stdin = strings.NewReader("line\n\x00\xff")
	if out, err := put.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
	if _, out, _ := u.run("kv get from-stdin"); out != "line\n\x00\xff" {
		t.Errorf("a value from standard input: %q", out)
	}
	var measured keys.BenchResult
	if err := json.Unmarshal([]byte(u.mustRun("bench --json --clients 4 --for 200ms --reads 50")), &measured); err != nil || measured.Writes == nil || measured.Reads == nil {
		t.Errorf("the bench has measured %+v, %v", measured, err)
	}
	if left := u.mustRun("kv list driftless-bench/ --keys"); left != "" {
		t.Errorf("the bench has left %s", left)
	}
}

// watchWarning returns the first line that a watch prints to standard error.
func (u *user) watchWarning(name string) string {
	u.Helper()
	watch := u.command("kv", "watch", "--context", name)
	said, err := watch.StderrPipe()
	if err == nil {
		err = watch.Start()
	}
	if err != nil {
		u.Fatal(err)
	}
	line, _ := bufio.NewReader(said).ReadString('\n') // an early end shows in what it said
	_ = watch.Process.Kill()
	_ = watch.Wait()
	return line
}

// checkWatch watches the first changes again, and interrupts the watch.
func (u *user) checkWatch() {
	u.Helper()
	needInterrupts(u.T)
	watch := u.command("kv", "watch", "a", "--after", "0")
	out, err := watch.StdoutPipe()
	if err == nil {
		err = watch.Start()
	}
	if err != nil {
		u.Fatal(err)
	}
	late := time.AfterFunc(testTimeout, func() { _ = watch.Process.Kill() })
	defer late.Stop()
	seen := bufio.NewReader(out)
	for _, want := range []string{"1\tput\ta\t1\n", "2\tput\ta\t2\n", "3\tput\tab\t3\n", "4\tdel\ta\n"} {
		if got, err := seen.ReadString('\n'); got != want {
			u.Errorf("watching: %q (%v), want %q", got, err, want)
		}
	}
	if err := watch.Process.Signal(os.Interrupt); err != nil {
		u.Fatal(err)
	}
	if _ = watch.Wait(); watch.ProcessState.ExitCode() != cli.ExitInterrupted {
		u.Errorf("interrupted, a watch ends with %v", watch.ProcessState)
	}
}
