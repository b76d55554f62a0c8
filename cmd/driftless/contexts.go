package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/contexts"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// A clusterContext is a context that commands use and change.
type clusterContext struct{ contexts.Context }

// loadContext reads a context: the one in use, if no name is given.
func loadContext(name string) (*clusterContext, error) {
	c, err := contexts.Load(name)
	if err != nil {
		return nil, err
	}
	return &clusterContext{*c}, nil
}

// useContext makes a context the one in use.
func useContext(name string) error {
	path, err := contexts.CurrentPath()
	if err != nil {
		return err
	}
	return replaceFile(path, []byte(name+"\n"))
}

// warnOfContextVariable says so if the environment overrides the context in use: commands would change another cluster.
func (s streams) warnOfContextVariable(used string) {
	if named := os.Getenv("DRIFTLESS_CONTEXT"); named != "" && named != used {
		fmt.Fprintf(s.err, "driftless: DRIFTLESS_CONTEXT is %q, so commands use that context until you unset it\n", named)
	}
}

// save writes a context. It accepts any cluster until its first use.
func (c *clusterContext) save() error {
	path, err := contexts.Path(c.Name)
	if err != nil {
		return err
	}
	if err := c.unpinCluster(); err != nil {
		return err
	}
	text, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return err
	}
	return replaceFile(path, append(text, '\n'))
}

// pinCluster binds a context to the cluster that it is first used with. If that fails, the next command tries again.
func (c *clusterContext) pinCluster(ctx context.Context, from *client.Client) {
	if c.Cluster != 0 || c.Name == "" || c.Directory != "" { // 'driftless up' knows its clusters by their directories
		return
	}
	ctx, end := context.WithTimeout(ctx, time.Second)
	defer end()
	page, err := from.Range(ctx, client.Range{Limit: 1, KeysOnly: true, Freshness: client.Stale(0)})
	if failure, is := errors.AsType[*client.Error](err); is && failure.Reason == protocol.WrongMachine { // a custom machine has no keys
		page.Cluster = c.successor(ctx, from)
	}
	path, err := contexts.Path(c.Name)
	if err != nil || page.Cluster == 0 {
		return
	}
	_ = replaceFile(contexts.ClusterNumberPath(path), []byte(clusterName(page.Cluster)+"\n"))
}

// unpinCluster lets a context accept any cluster again.
func (c *clusterContext) unpinCluster() error {
	c.Cluster = 0
	path, err := contexts.Path(c.Name)
	if err == nil {
		err = os.Remove(contexts.ClusterNumberPath(path))
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// releaseContext lets the command's context accept the cluster that the command has created on most of its servers. Other
// contexts with these addresses stay with their clusters, to which the addresses may lead again.
func (t *targetCluster) releaseContext() {
	c, err := loadContext(t.Context)
	if err != nil {
		return
	}
	created := slices.DeleteFunc(slices.Clone(t.servers), func(one serverAddress) bool { return one.id == 0 || !slices.Contains(c.Servers, one.address) })
	if len(created) > len(c.Servers)/2 {
		_ = c.unpinCluster() // else the next command is refused, and says what to do
	}
}

// checkSameCluster returns an error if another cluster answers at a context's addresses. Only the user knows whether
// that one has replaced the context's own, or a forwarded port leads elsewhere now.
func (c *clusterContext) checkSameCluster(ctx context.Context, from *client.Client) error {
	if c.Cluster == 0 || c.Directory != "" {
		return nil
	}
	other := c.successor(ctx, from)
	if other == 0 {
		return nil
	}
	again := append([]string{c.Name}, c.Servers...)
	for _, flag := range [][2]string{{"--ca", c.CA}, {"--certificate", c.Certificate}, {"--key", c.Key}} {
		if flag[1] != "" {
			again = append(again, flag[0], shellQuote(flag[1]))
		}
	}
	return fmt.Errorf("nothing was done: the addresses of %s lead to cluster %s instead of cluster %s; if you mean that one, as after a restore, "+
		"run 'driftless context add %s', and use no revision that you have read before", c.Name, clusterName(other), clusterName(c.Cluster), strings.Join(again, " "))
}

// successor returns the cluster that most servers belong to, or 0 if there is none, or any still belongs to the context's own.
func (c *clusterContext) successor(ctx context.Context, from *client.Client) (other uint64) {
	ctx, end := context.WithTimeout(ctx, time.Second)
	defer end()
	clusters := make(chan uint64, len(c.Servers))
	for _, address := range c.Servers {
		go func() {
			answer, _ := statusAt(ctx, from.At, address) // 0 without one
			clusters <- answer.GetCluster()
		}()
	}
	belong := map[uint64]int{}
	for range c.Servers {
		here := <-clusters
		if here != 0 && here == c.Cluster {
			return 0
		}
		if belong[here]++; here != 0 && belong[here] > len(c.Servers)/2 {
			other = here
		}
	}
	return other
}

// unusedContextName returns the context name for a local cluster: the wanted one, with a number if another cluster has it.
func unusedContextName(wanted, directory string) string {
	name := wanted
	for number := 2; ; number++ {
		other, err := loadContext(name)
		if err != nil || other.Directory == directory {
			return name
		}
		if _, err := os.Stat(other.Directory); other.Directory != "" && errors.Is(err, fs.ErrNotExist) {
			return name // that cluster was deleted
		}
		name = fmt.Sprintf("%.60s-%d", wanted, number)
	}
}

// contextList returns the names of all contexts.
func contextList() ([]string, error) {
	state, err := contexts.StateDirectory()
	if err != nil {
		return nil, err
	}
	files, err := os.ReadDir(filepath.Join(state, "contexts"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var names []string
	for _, f := range files {
		if name, is := strings.CutSuffix(f.Name(), ".json"); is {
			names = append(names, name)
		}
	}
	return names, err
}

// replaceFile atomically writes a file that only its owner can read, and creates its directory if need be.
func replaceFile(path string, text []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	file, err := os.CreateTemp(filepath.Dir(path), ".new-*")
	if err != nil {
		return err
	}
	_, err = file.Write(text)
	return publish(file, path, err)
}
