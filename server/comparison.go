package server

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/divergence"
	"github.com/driftless-raft/driftless/server/internal/history"
)

// A comparison carries out the effects of a [divergence.Check]: it sends digests, and stores and logs differences.
type comparison struct {
	*replica
	history   *history.Keeper
	transport *transport
	leaders   *leaders

	check divergence.Check
}

// start reads what earlier processes have found. In a directory without a log, that is about data that is gone.
func (c *comparison) start() {
	c.check.Self, c.check.StableResponses = c.driver.Node().Self(), c.config.StableResponses
	c.check.Disputed = c.history.Disputed()
	frame, _ := c.directory.Read(datadir.Mismatch) // without the file the peers' digests show the same
	switch majority := divergence.DecodeFrame(frame); {
	case majority == nil:
	case c.running:
		c.check.Unverified = *majority
	default:
		c.clearMismatch()
	}
}

// recordDigest takes in the entry or the snapshot that was applied last.
func (c *comparison) recordDigest() {
	own := divergence.IndexDigest{Index: c.state.Applied, Digest: c.state.Digest}
	if c.state.HasDigest {
		c.check.Record(own)
	}
	if c.check.Verify(own) {
		c.clearMismatch()
	}
}

// receiveDigest compares a peer's digest, now or once its entry is applied here.
func (c *comparison) receiveDigest(d *divergence.PeerDigest) {
	members, _ := c.driver.Node().Configuration()
	do := c.check.Receive(d, members)
	if do.StoreDisputed {
		c.history.SetDisputed(c.check.Disputed)
	}
	switch result, index := c.check.ResultOf(d.From), uint64(d.Index); {
	case !do.ReportChange:
	case result.Differs != 0:
		c.config.problems.Set(problems.DataDiffers, fmt.Sprint(d.From.ID), d.From.ID, index, uint64(result.Equal))
	default:
		c.config.Logger.Info("the data of a peer is the same again", "peer", d.From.ID, "index", index)
	}
	c.endDifferences(members)
	if do.Send.Index != 0 {
		c.transport.sendDigest(do.Send)
	}
	if do.StoreMajority {
		c.storeMismatch(d.IndexDigest)
	}
}

// endDifferences takes those off the list of problems that no present member has.
func (c *comparison) endDifferences(members *raft.Configuration) {
	for _, p := range c.config.problems.Present() {
		differs := func(m raft.Member) bool { return m.ID == p.Fact("peer") && c.check.ResultOf(m).Differs != 0 }
		if p.Kind == problems.DataDiffers && !slices.ContainsFunc(members.Members[:], differs) {
			c.config.problems.Clear(p.Kind, p.Subject)
		}
	}
}

// compareDigests compares pending digests whose entries are applied now, and sends this server's own if it is time.
func (c *comparison) compareDigests() {
	for _, d := range c.check.TakeDue() {
		c.receiveDigest(&d)
	}
	if own := c.check.NextToSend(c.now); own.Index != 0 {
		c.transport.sendDigest(own)
	}
}

func (c *comparison) deadline() time.Time { return c.check.Deadline() }

func (c *comparison) storeMismatch(majority divergence.IndexDigest) {
	c.warnOfMismatchFile(c.directory.Write(datadir.Mismatch, majority.Encode(nil)))
}

// clearMismatch lets the server continue normally. The removal must be durable: if the file came back after a power
// failure, together with a later snapshot, the server would be taken for one with wrong data.
func (c *comparison) clearMismatch() {
	c.check.Unverified = divergence.IndexDigest{}
	c.warnOfMismatchFile(c.directory.Remove(datadir.Mismatch))
}

var errUnverified = errors.New("the data of this server differed from that of a majority, and it has not replayed its log yet")

// transferIfUnverified has a peer lead that has the entry in doubt. A leader that withholds entries from too many
// voters commits nothing, so it would never verify itself, and its heartbeats would prevent an election.
func (c *comparison) transferIfUnverified() {
	n, doubted := c.driver.Node(), c.check.Unverified.Index
	if doubted == 0 || n.Role() != raft.Leader || c.now.Sub(c.leaders.lastRoleAt) < c.config.ElectionTimeout {
		return
	}
	c.config.problems.Set(problems.WithheldData, "", "", errUnverified)
	members, _ := n.Configuration()
	for slot, peer := range members.Members {
		heard := c.now.Sub(c.leaders.lastContact[peer.ID]) < c.config.ElectionTimeout
		if heard && peer != n.Self() && n.Match(slot) >= doubted && c.driver.Transfer(peer).Code == raft.OK {
			return
		}
	}
}

// warnOfMismatchFile logs that the file could not be written. After a restart the server then needs its peers to find
// the difference.
func (c *comparison) warnOfMismatchFile(err error) {
	if err != nil {
		c.config.Logger.Warn("the result of comparing this server's data can't be stored", "error", err)
	}
}
