package connect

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

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/certificates"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/certificate"
	"github.com/driftless-raft/driftless/internal/contexts"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/userfile"
	"github.com/driftless-raft/driftless/internal/wording"
)

// A Context is a saved connection context, with the methods that commands need to use and change it.
type Context struct{ contexts.Context }

// LoadContext reads a context: the one in use, if no name is given.
func LoadContext(name string) (*Context, error) {
	c, err := contexts.Load(name)
	if err != nil {
		return nil, err
	}
	return &Context{*c}, nil
}

// UseContext makes a context the one in use.
func UseContext(name string) error {
	path, err := contexts.CurrentPath()
	if err != nil {
		return err
	}
	return userfile.Replace(path, []byte(name+"\n"))
}

// Save writes a context and removes its pin, so that the context accepts any cluster until its first use.
func (c *Context) Save() error {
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
	return userfile.Replace(path, append(text, '\n'))
}

// NoKeys is an empty range. The response to it carries the cluster ID, and reading it needs no permission for any key.
var NoKeys = client.Range{Prefix: "a", After: "b", Freshness: client.Stale(0)}

// PinCluster binds a context to the cluster that it is first used with. If that fails, the next command tries again.
func (c *Context) PinCluster(ctx context.Context, from *client.Client) {
	if c.Cluster != 0 || c.Name == "" || c.Directory != "" { // 'driftless up' knows its clusters by their directories
		return
	}
	ctx, end := context.WithTimeout(ctx, time.Second)
	defer end()
	page, err := from.Range(ctx, NoKeys)
	// A custom state machine has no keys to read, so take the cluster ID from the servers' status.
	if failure, is := errors.AsType[*client.Error](err); is && failure.Reason == protocol.WrongMachine {
		page.Cluster = c.Successor(ctx, from)
	}
	if page.Cluster != 0 {
		_ = c.WritePin(page.Cluster, c.memberAddresses(ctx, from, page.Cluster))
	}
}

// memberAddresses asks the context's servers for the client addresses of a cluster's members.
func (c *Context) memberAddresses(ctx context.Context, from *client.Client, cluster uint64) (addresses []string) {
	for _, m := range findMember(ctx, from, cluster, c.Servers).GetMembers() {
		addresses = append(addresses, m.GetClientAddress())
	}
	return addresses
}

// WritePin stores the cluster that a context is bound to, and its members' addresses.
func (c *Context) WritePin(cluster uint64, members []string) error {
	path, err := contexts.Path(c.Name)
	if err != nil {
		return err
	}
	lines := append([]string{wording.ClusterName(cluster)}, members...)
	return userfile.Replace(contexts.ClusterNumberPath(path), []byte(strings.Join(lines, "\n")+"\n"))
}

// findMember returns the status of a cluster's member that answers at one of the addresses, or nil.
func findMember(ctx context.Context, from *client.Client, cluster uint64, addresses []string) *api.StatusResponse {
	isOwn := func(answer *api.StatusResponse) bool { return answer.GetCluster() == cluster && !answer.GetRemoved() }
	answers := operator.StatusOfEach(ctx, from, addresses, isOwn)
	if at := slices.IndexFunc(answers, isOwn); at >= 0 {
		return answers[at]
	}
	return nil
}

// unpinCluster lets a context accept any cluster again.
func (c *Context) unpinCluster() error {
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

// PinCreatedCluster pins the command's context to a cluster that was just created at most of the context's addresses,
// unless the context's old cluster still responds. If this fails, later commands are refused, and name the way out.
func (t *Flags) PinCreatedCluster(ctx context.Context, from *client.Client, cluster uint64) {
	c, err := LoadContext(t.Context)
	if err != nil || c.Cluster == 0 {
		return
	}
	var members []string
	for _, one := range operator.SortedByID(t.NamedServers) {
		members = append(members, one.Address)
	}
	isNew := func(address string) bool { return slices.Contains(members, address) }
	others := slices.DeleteFunc(slices.Clone(c.Servers), isNew)
	if 2*len(others) >= len(c.Servers) {
		return
	}
	if findMember(ctx, from, c.Cluster, slices.DeleteFunc(append(others, c.Members...), isNew)) == nil && ctx.Err() == nil {
		_ = c.WritePin(cluster, members)
	}
}

// describeReplacement explains why a pinned context is refused, and names the way out, if its servers belong to another
// cluster. Otherwise it returns "". The context never follows by itself, because a restored cluster looks the same as a
// forwarded port that now leads to production.
func (c *Context) describeReplacement(ctx context.Context, from *client.Client) string {
	if c.Cluster == 0 {
		return ""
	}
	other := c.Successor(ctx, from)
	if other == 0 {
		return ""
	}
	words := slices.Concat([]string{"driftless context add", c.Name}, c.Servers)
	for _, file := range [][2]string{{"--ca", c.CA}, {"--certificate", c.Certificate}, {"--key", c.Key}} {
		if file[1] != "" {
			words = append(words, file[0], cli.ShellQuote(file[1]))
		}
	}
	return fmt.Sprintf("the servers of %s now belong to cluster %s instead of cluster %s: check where its addresses lead, "+
		"and only if you mean that cluster, as after a restore, run:\n  %s",
		c.Name, wording.ClusterName(other), wording.ClusterName(c.Cluster), strings.Join(words, " "))
}

// Successor returns the ID of the cluster that a majority of the context's servers belong to. It returns 0 if there is
// no such cluster, or if any server still belongs to the cluster that the context is pinned to.
func (c *Context) Successor(ctx context.Context, from *client.Client) (other uint64) {
	ctx, end := context.WithTimeout(ctx, time.Second)
	defer end()
	clusters := make(chan uint64, len(c.Servers))
	for _, address := range c.Servers {
		go func() {
			answer, _ := operator.StatusAt(ctx, from.At, address) // Without a response, the cluster ID is 0.
			clusters <- answer.GetCluster()
		}()
	}
	belong := map[uint64]int{}
	for range c.Servers {
		here := <-clusters
		if here != 0 && here == c.Cluster {
			return 0
		}
		belong[here]++
		if here != 0 && belong[here] > len(c.Servers)/2 {
			other = here
		}
	}
	return other
}

// UnusedContextName returns the context name for the local cluster in a directory: the wanted name, with a number
// appended if another cluster already has that name.
func UnusedContextName(wanted, directory string) string {
	name := wanted
	for number := 2; ; number++ {
		other, err := LoadContext(name)
		if err != nil || other.Directory == directory {
			return name
		}
		if _, err := os.Stat(other.Directory); other.Directory != "" && errors.Is(err, fs.ErrNotExist) {
			return name // that cluster was deleted
		}
		name = fmt.Sprintf("%.60s-%d", wanted, number)
	}
}

// ContextList returns the names of all contexts.
func ContextList() ([]string, error) {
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

// CertificateWarnings returns the problems of the certificate that a context presents.
func (c *Context) CertificateWarnings() []string {
	reloader, err := certificate.Open(certificate.Files{Authority: c.CA, Certificate: c.Certificate, Key: c.Key}, func(error) {})
	if err != nil { // Either the context has no certificate, or the client has already reported the error.
		return nil
	}
	return certificates.Set{{Reloader: reloader, File: c.Certificate, AuthorityFile: c.CA, Use: certificates.OfClient}}.Warnings()
}

// connectToFastest waits until any server of a pinned context has answered. The client prefers an address that is connected,
// so the command does not begin at a frozen server, which it would leave only after a while.
func (c *Context) connectToFastest(ctx context.Context, to *client.Client) {
	if c.Cluster != 0 && len(c.Servers) > 1 {
		ctx, end := context.WithTimeout(ctx, time.Second)
		defer end()
		operator.StatusOfEach(ctx, to, c.Servers, func(answer *api.StatusResponse) bool { return answer.GetCluster() == c.Cluster })
	}
}
