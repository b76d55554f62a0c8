package plan

import (
	"slices"
	"testing"
)

// A change is often checked with only these seeds, so they must meet each way in which a cluster begins.
func TestTheFirstFortySeedsLoseAServerDuringEachKindOfCreation(t *testing.T) {
	var bootstrapped, grown []Cluster
	for seed := range uint64(40) {
		p := Draw(seed + 1)
		switch {
		case !p.Has(EarlyOutage) || p.Cluster.Servers < 3:
		case p.Cluster.AutoJoin:
			grown = append(grown, p.Cluster)
		default:
			bootstrapped = append(bootstrapped, p.Cluster)
		}
	}
	for kind, is := range map[string]func(Cluster) bool{
		"the store":              func(c Cluster) bool { return c.Machine == Store },
		"varying bytes, no data": func(c Cluster) bool { return c.VaryingBytes && c.ExistingData == NoCopies },
		"varying bytes, copies":  func(c Cluster) bool { return c.VaryingBytes && c.ExistingData == EqualCopies },
		"a varying database":     func(c Cluster) bool { return c.VaryingBytes && c.Machine == Durable },
		"unequal memory":         func(c Cluster) bool { return c.ExistingData == UnequalCopies && c.Machine != Durable },
		"unequal databases":      func(c Cluster) bool { return c.ExistingData == UnequalCopies && c.Machine == Durable },
		"data on one server":     func(c Cluster) bool { return c.ExistingData == OneCopy },
	} {
		if !slices.ContainsFunc(bootstrapped, is) {
			t.Errorf("no seed bootstraps a cluster with %s", kind)
		}
	}
	if !slices.ContainsFunc(grown, func(c Cluster) bool { return c.ExistingData != NoCopies }) {
		t.Error("no seed has existing data in a cluster that grows from Config.Members")
	}
}
