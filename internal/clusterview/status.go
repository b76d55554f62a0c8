package clusterview

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/wording"
)

// A Server describes one member in the output of `cluster status`.
type Server struct {
	ID            uint32 `json:"id"`                // the member's ID
	Role          string `json:"role"`              // follower, pre-candidate, candidate, leader, stopped; empty: it does not answer
	Part          string `json:"part"`              // voter, learner, leaving
	ClientAddress string `json:"client_address"`    // the address for clients
	Address       string `json:"address"`           // the address for peers
	Term          uint64 `json:"term,omitempty"`    // its current term
	Applied       uint64 `json:"applied,omitempty"` // index of the last applied entry
	Last          uint64 `json:"last,omitempty"`    // index of the last entry of its log
	Version       string `json:"version,omitempty"` // of its program
	Core          string `json:"core,omitempty"`    // the fingerprint of the Raft core
	Problem       string `json:"problem,omitempty"` // why it does not answer

	NewestRelease uint32   `json:"newest_release,omitempty"` // the newest release that its program supports
	DiffersFrom   []uint32 `json:"differs_from,omitempty"`   // IDs of servers with other data

	Answer      *api.StatusResponse `json:"-"` // nil: there is none
	Incarnation uint32              `json:"-"`
	members     []*api.Member       // as this server knows them
	warnings    []string            // of the server itself
	Lag         string              `json:"-"` // why it may not catch up with the leader
}

// A Status is the output of `cluster status`.
type Status struct {
	Cluster   string   `json:"cluster"`  // the cluster's number, in hexadecimal
	Leader    uint32   `json:"leader"`   // 0: none is known
	Term      uint64   `json:"term"`     // the current term
	Settled   bool     `json:"settled"`  // the configuration is committed, and not joint
	Release   uint32   `json:"release"`  // the release in force
	Revision  uint64   `json:"revision"` // of the store
	Items     uint64   `json:"items"`    // keys in the store
	Answering int      `json:"answer"`   // the number of servers that answer
	Servers   []Server `json:"servers"`  // all members

	Supported uint32 `json:"supported_release,omitempty"` // the newest release that all servers support
	NextStep  string `json:"next_step,omitempty"`         // advice on how to continue an upgrade
	Unapplied uint64 `json:"unapplied,omitempty"`         // entries not applied, and not counted, because there is no leader

	StoredBytes uint64   `json:"stored_bytes,omitempty"` // the size of the store
	QuotaBytes  uint64   `json:"quota_bytes,omitempty"`  // its limit
	Restoring   bool     `json:"restoring,omitempty"`    // clients are refused until a restore has ended
	Removed     []string `json:"removed,omitempty"`      // the context's addresses at which former members answer
	Warnings    []string `json:"warnings,omitempty"`     // what needs attention

	Newest *api.StatusResponse `json:"-"` // the answer whose members count
}

const noClusterAdvice = `The servers that answer have no cluster yet. Name the empty servers as ID=HOST:PORT in one of these commands:
  driftless cluster bootstrap      creates an empty cluster
  driftless cluster restore FILE   creates one from a backup; do not bootstrap first
  driftless cluster add            adds a server to an existing cluster
  driftless cluster replace        brings a member back that has lost its disk
The last two need the context of the existing cluster.`

func (c *Status) WriteText(out io.Writer) {
	if c.Cluster == wording.ClusterName(0) {
		fmt.Fprintln(out, strings.Join(append(c.Warnings, noClusterAdvice), "\n"))
		return
	}
	leads := "no leader"
	if c.Leader != 0 {
		leads = fmt.Sprintf("server %d leads in term %d", c.Leader, c.Term)
	}
	fmt.Fprintf(out, "cluster %s: %s, %d of %s answer\n%s at revision %d",
		c.Cluster, leads, c.Answering, wording.Plural(uint64(len(c.Servers)), "server"), wording.Plural(c.Items, "key"), c.Revision)
	if c.QuotaBytes > 0 {
		fmt.Fprintf(out, ", %.1f of %.1f MiB", float64(c.StoredBytes)/(1<<20), float64(c.QuotaBytes)/(1<<20))
	}
	fmt.Fprintf(out, "; cluster version: release %d is in force", c.Release)
	if !c.Settled {
		fmt.Fprint(out, "; a change of the members is under way")
	}
	if c.Unapplied > 0 {
		fmt.Fprintf(out, "\n%s", UnappliedWarning(c.Unapplied))
	}
	fmt.Fprint(out, "\n\n")
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "  id\trole\tclients\tapplied\tprogram\n")
	for i := range c.Servers {
		s := &c.Servers[i]
		role := s.Role
		if s.Part != "voter" {
			role = strings.TrimSpace(s.Part + " " + role)
		}
		if s.Problem != "" {
			fmt.Fprintf(table, "  %d\tno answer\t%s\t%s\n", s.ID, s.ClientAddress, briefProblem(s.Problem))
			continue
		}
		fmt.Fprintf(table, "  %d\t%s\t%s\t%d of %d\t%s, release %d\n", s.ID, role, s.ClientAddress, s.Applied, s.Last, s.Version, s.NewestRelease)
	}
	_ = table.Flush() // out keeps the error
	if differences := c.differences(); differences != "" {
		fmt.Fprintf(out, "\n%s\n", differences)
	}
	if len(c.Warnings) > 0 {
		fmt.Fprintf(out, "\n%s\n", strings.Join(c.Warnings, "\n"))
	}
	if c.NextStep != "" {
		fmt.Fprintf(out, "\n%s\n", c.NextStep)
	}
}

// briefProblem reduces gRPC's error for a failed connection to its cause, such as "connection refused".
func briefProblem(problem string) string {
	if _, cause, is := strings.Cut(problem, ": connect: "); is {
		return strings.TrimSuffix(cause, `"`)
	}
	return problem
}

// StatusOf returns the status of the cluster that the given servers belong to.
func StatusOf(ctx context.Context, c *client.Client, servers []string) (*Status, error) {
	return Poll(ctx, c, servers, false).Status()
}

// Status puts the replies together.
func (s Replies) Status() (*Status, error) {
	best := s.Best()
	if best == nil {
		return nil, fmt.Errorf("%s: %s", s[0].Address, status.Convert(s[0].err).Message())
	}
	c := &Status{
		Newest:  best,
		Cluster: wording.ClusterName(best.GetCluster()), Leader: best.GetLeader(), Term: best.GetTerm(), Settled: best.GetSettled(), Release: best.GetRelease(),
		Revision: best.GetRevision(), Items: best.GetItems(), Servers: []Server{},
		StoredBytes: best.GetStoredBytes(), QuotaBytes: best.GetQuotaBytes(), Restoring: best.GetRestoring(),
	}
	for _, m := range best.GetMembers() {
		one := s.member(m)
		if one.Role != "" {
			c.Answering++
		}
		c.Servers = append(c.Servers, one)
	}
	slices.SortFunc(c.Servers, func(a, b Server) int { return cmp.Compare(a.ID, b.ID) })
	c.noteDifferences()
	c.planUpgrade()
	c.noteWarnings(s)
	c.Unapplied = Unapplied(s.answers())
	return c, nil
}

// member returns a member's own status, or why there is none.
func (s Replies) member(m *api.Member) Server {
	one := Server{
		ID: m.GetId(), Part: strings.ToLower(m.GetPart().String()), ClientAddress: m.GetClientAddress(), Address: m.GetAddress(),
		Version: m.GetVersion(), NewestRelease: m.GetNewestRelease(), Incarnation: m.GetIncarnation(),
	}
	switch own, there := s.from(m), s.ofMemberAt(one.ClientAddress); {
	case own != nil:
		answer := own.Answer
		one.Answer = answer
		one.ClientAddress = cmp.Or(one.ClientAddress, own.Address)
		one.Role, one.Term, one.Applied, one.Last = answer.GetRole(), answer.GetTerm(), answer.GetApplied(), answer.GetLast()
		one.Version, one.Core, one.NewestRelease = answer.GetVersion(), answer.GetCore(), newestReleaseOf(answer)
		one.members, one.warnings, one.Lag = answer.GetMembers(), answer.GetWarnings(), snapshotLag(answer, s.Best())
	case there == nil:
		one.Problem = "its address is not known yet"
	case there.err != nil:
		one.Problem = status.Convert(there.err).Message()
	case there.Answer.GetId() != 0 && there.Answer.GetId() != m.GetId():
		one.Problem = fmt.Sprintf("server %d answers there", there.Answer.GetId())
	default:
		one.Problem = "another server is there, perhaps this one without its disk: see 'driftless cluster replace'"
	}
	return one
}
