package backups

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/driftless-raft/driftless/internal/wording"
)

// Open reads a backup at a destination.
func Open(ctx context.Context, at Destination, name string) (io.ReadCloser, error) {
	return at.read(ctx, name)
}

// goodName matches the verified backups of a schedule, and those of `cluster backup FOLDER`.
var goodName = regexp.MustCompile(`^([0-9a-f]{16})-(?:\d{8}T\d{6}Z-)?(\d+)(?:-\d+)?\.backup$`)

// Newest returns the names of a cluster's backups, the highest revision first. If cluster is 0, all backups at the
// destination must be of the same cluster. If another cluster has backups with higher revisions, Newest returns an
// error rather than guess, because that cluster may be the successor of the requested cluster, or only a drill.
func Newest(ctx context.Context, at Destination, cluster uint64) ([]string, error) {
	names, err := at.list(ctx, "")
	if err != nil {
		return nil, fmt.Errorf("%s can't be listed: %w", at, err)
	}
	byCluster, revisions := map[string][]string{}, map[string]uint64{}
	for _, name := range names {
		if parts := goodName.FindStringSubmatch(name); parts != nil {
			byCluster[parts[1]] = append(byCluster[parts[1]], name)
			revisions[name], _ = strconv.ParseUint(parts[2], 10, 64)
		}
	}
	var newest []string
	for _, names = range byCluster {
		slices.SortFunc(names, func(a, b string) int { return cmp.Or(cmp.Compare(revisions[b], revisions[a]), cmp.Compare(b, a)) })
		newest = append(newest, names[0])
	}
	slices.Sort(newest)
	own := byCluster[wording.ClusterName(cluster)]
	switch {
	case own != nil && !slices.ContainsFunc(newest, func(name string) bool { return revisions[name] > revisions[own[0]] }):
		return own, nil
	case len(newest) == 0:
		return nil, fmt.Errorf("%s has no backup that is named after its cluster and revision: name one of its .backup files", at)
	case len(newest) > 1:
		line := "\n  " + strings.TrimSuffix(fmt.Sprint(at), "/") + "/"
		return nil, fmt.Errorf("%s has backups of several clusters: name the newest of yours:%s%s",
			at, line, strings.Join(newest, line))
	case cluster != 0:
		return nil, fmt.Errorf("the backups in %s are not of the context's cluster: to use the newest, name %s", at, newest[0])
	}
	return names, nil
}
