package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/internal/contexts"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/internal/wording"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
)

func TestAContextThatLeadsNowhereIsRefused(t *testing.T) {
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	checkUsageError(t, "context add a here", "a host and a port")
	checkUsageError(t, "context add a here:", "a host and a port")
	checkUsageError(t, "context add a here:70000", "a host and a port")
	checkUsageError(t, "context add ? here:1", "not a valid context name")
	checkUsageError(t, "context add a here:1 --key file", "--key requires")
	if _, out, _ := command(t, "context list --json"); out != "{\"contexts\":[]}\n" {
		t.Errorf("added all the same: %s", out)
	}
}

func TestAClusterOnThisMachineLeavesTheContextsOfOthersAlone(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.mustRun("context add prod 10.0.0.1:7400")
	if code, _, said := u.run("context add prod 10.0.0.1:7400 10.0.0.2:7400"); code != cli.ExitOK || !strings.Contains(said, "prod was 10.0.0.1:7400 before") {
		t.Errorf("a context that is replaced: exit code %d, %s", code, said)
	}
	u.mustRun("context add prod 10.0.0.1:7400")
	directory := filepath.Join(u.home, "prod")
	for range 2 {
		c := u.up("--dir", directory, "--nodes", "1")
		if c.Context != "prod-2" {
			t.Errorf("the new cluster's context is %s", c.Context)
		}
		c.stop()
	}
	if known := u.mustRun("context list --json"); !strings.Contains(known, `"name":"prod","used":false,"servers":["10.0.0.1:7400"]`) {
		t.Errorf("the contexts are %s", known)
	}
}

func TestAProgramOpensTheContextOfALocalCluster(t *testing.T) {
	u := newUser(t)
	t.Setenv("XDG_STATE_HOME", u.home)
	if _, err := client.LoadContext(""); !errors.Is(err, contexts.ErrNoCluster) {
		t.Errorf("without a context: %v", err)
	}
	u.up("--nodes", "1")
	u.mustRun("kv put hello world")
	config, err := client.LoadContext("")
	if err != nil {
		t.Fatal(err)
	}
	c, err := client.New(config)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if item, _, err := c.Get(t.Context(), "hello", client.Linearizable); err != nil || string(item.Value) != "world" {
		t.Errorf("got %q, %v", item.Value, err)
	}
	t.Setenv("DRIFTLESS_CONTEXT", "missing")
	if _, err := client.LoadContext(""); err == nil || !strings.Contains(err.Error(), `no context "missing"`) {
		t.Errorf("with an unknown context: %v", err)
	}
}

func TestAContextFollowsOnlyAClusterThatItsOwnCommandHasCreated(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	places, ends := u.servers(1, 1)
	at, backup := address(places[0]), u.backupOf("a")
	u.mustRun("context add staging " + at)
	for _, create := range []string{"bootstrap", "bootstrap --once staging", "restore " + backup, "bootstrap"} {
		u.mustRun("cluster " + create + " " + places[0])
		u.mustRun("kv put a 1")
		ends[0]()
		if err := os.RemoveAll(u.disk(1)); err != nil {
			t.Fatal(err)
		}
		_, ends = u.servers(1, 1)
	}
	u.expect("cluster status", cli.ExitFailed, "These were the addresses of cluster")
	other := user{T: t, home: t.TempDir()} // This user works on another machine.
	other.mustRun("context add prod " + at)
	other.mustRun("cluster bootstrap --once prod " + places[0])
	other.mustRun("kv put a precious")
	u.mustRun("cluster bootstrap --once prod " + places[0]) // It finds the cluster there, and so must not move the pin.

	wayOut := "context add staging " + at
	for _, line := range []string{
		"kv put a 2", "kv cas a 1 2", "kv del --prefix a --yes", "kv revert --all --yes " + backup,
		"kv get a", "kv get a --stale 0", "kv list", "kv export", "kv watch", "kv watch --after 0", "lock b -- " + os.Args[0],
		"cluster remove 1", "cluster remove --above 1", "cluster transfer", "cluster snapshot", "cluster finalize-upgrade",
		"cluster promote 1", "cluster backup -", "explain --cluster --save -",
	} {
		u.expect(line, cli.ExitRefused, wayOut)
	}
	u.expect("cluster status", cli.ExitFailed, "context add")
	u.mustRun(wayOut)
	if got, want := u.mustRun("kv list"), "a\tprecious"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestACreatedClusterTakesOverTheContextInUseIfItHasReplacedItsCluster(t *testing.T) {
	slow.Test(t)
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	u := newUser(t)
	places, _ := u.servers(1, 1)
	running, a, b, unused := address(places[0]), addressOf(u.port+2), addressOf(u.port+3), addressOf(u.port+4)
	u.mustRun("context add old " + running)
	u.mustRun("cluster bootstrap " + places[0])
	from, err := client.New(&client.Config{Servers: []string{running}})
	if err != nil {
		t.Fatal(err)
	}
	defer from.Close()
	status, err := operator.AwaitStatus(t.Context(), from, running)
	if err != nil {
		t.Fatal(err)
	}
	old, created := status.GetCluster(), status.GetCluster()+1
	for name, c := range map[string]struct {
		servers, members []string
		used             string
		want             uint64
	}{
		"replaced":        {[]string{a, b}, []string{a}, "replaced", created},
		"spare-address":   {[]string{a, b, unused}, []string{a, unused}, "spare-address", created},
		"half":            {[]string{a, unused}, nil, "half", old},
		"another-server":  {[]string{a, b, running}, nil, "another-server", old},
		"another-member":  {[]string{a}, []string{a, running}, "another-member", old},
		"another-context": {[]string{a}, nil, "staging", old},
	} {
		known := &connect.Context{Context: contexts.Context{Name: name, Servers: c.servers}}
		if err := cmp.Or(known.Save(), known.WritePin(old, c.members)); err != nil {
			t.Fatal(err)
		}
		(&connect.Flags{Context: c.used, Needs: connect.Needs{NamedServers: []operator.Server{{ID: 1, Address: a}, {ID: 2, Address: b}}}}).PinCreatedCluster(t.Context(), from, created)
		if now, err := connect.LoadContext(name); err != nil || now.Cluster != c.want {
			t.Errorf("%s: %+v, %v; want cluster %d", name, now, err, c.want)
		}
	}
}

func TestAContextKnowsTheClusterOfEachRevisionThatWasPrinted(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	u.mustRun("kv put a 1")
	for _, line := range []string{"kv cas a 0 2 --timeout 1m", "kv watch --after 0"} {
		u.mustRun("context add one " + addressOf(u.port+101))
		printing := u.command(strings.Fields(line)...)
		out, err := printing.StdoutPipe()
		if err := cmp.Or(err, printing.Start()); err != nil {
			t.Fatal(err)
		}
		_, unread := out.Read(make([]byte, 1))
		_, unpinned := os.Stat(filepath.Join(u.home, "driftless", "contexts", "one.cluster"))
		_, _ = printing.Process.Kill(), printing.Wait()
		if unread != nil || unpinned != nil {
			t.Errorf("%s: %v, %v", line, unread, unpinned)
		}
	}
}

func TestAContextKnowsTheClusterOfACustomMachine(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	s, err := service.New(&service.Config{Server: server.Config{Directory: t.TempDir()}, Machine: new(register.Machine)})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close(t.Context())
	u.mustRun("context add own " + s.Address())
	u.mustRun("cluster bootstrap 1=" + s.Address())
	if err := s.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	u.mustRun("cluster status")
	status, err := s.Cluster().Status(t.Context(), &api.StatusRequest{})
	pinned, missing := os.ReadFile(contexts.ClusterNumberPath(filepath.Join(u.home, "driftless", "contexts", "own.json")))
	if err := cmp.Or(err, missing); err != nil || !strings.HasPrefix(string(pinned), wording.ClusterName(status.GetCluster())+"\n") {
		t.Errorf("the context names %q instead of %x: %v", pinned, status.GetCluster(), err)
	}
}

func TestAListDoesNotContinueInAnotherCluster(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	places, ends := u.servers(1, 1)
	keys := make([]string, 1001) // two pages, of which the first fills a pipe
	for i := range keys {
		keys[i] = fmt.Sprintf("%0200d", i)
	}
	u.mustRun("context add prod " + address(places[0]))
	u.mustRun("cluster restore " + u.backupOf(keys...) + " " + places[0])
	u.mustRun("kv get " + keys[0]) // this binds the context
	listing := u.command("kv", "list", "--timeout", "1m")
	out, err := listing.StdoutPipe()
	if err := cmp.Or(err, listing.Start()); err != nil {
		t.Fatal(err)
	}
	_, _ = out.Read(make([]byte, 1))
	ends[0]()
	if err := os.RemoveAll(u.disk(1)); err != nil {
		t.Fatal(err)
	}
	u.servers(1, 1)
	u.mustRun("cluster bootstrap " + places[0])
	rest, _ := io.ReadAll(out)
	_ = listing.Wait() // its exit code tells
	code, lines := listing.ProcessState.ExitCode(), strings.Count(string(rest), "\n")
	if code != cli.ExitUnknown && lines != len(keys) {
		t.Errorf("got exit code %d after %d keys, want all keys or the code for a part", code, lines)
	}
}

func TestChoosingAContextSaysIfTheEnvironmentOverridesIt(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	for _, line := range []string{"context add staging 127.0.0.1:1", "context use staging", "context list"} {
		for named, warns := range map[string]bool{"production": true, "staging": false, "": false} {
			c := u.command(strings.Fields(line)...)
			c.Env = append(c.Env, "DRIFTLESS_CONTEXT="+named)
			refuses := warns && line == "context use staging"
			if said, err := c.CombinedOutput(); (err != nil) != refuses || strings.Contains(string(said), "DRIFTLESS_CONTEXT") != warns {
				t.Errorf("%s with %q: got %q and %v, want a message: %t, and a refusal: %t", line, named, said, err, warns, refuses)
			}
		}
	}
}
