package laws

import (
	"strings"
	"testing"
)

// A reader who searches for the field's usual term and finds nothing concludes that the feature is missing.
func TestEachUsualTermIsInAHeadingOfItsPage(t *testing.T) {
	for page, terms := range map[string][]string{
		"concepts/majorities":   {"quorum", "split brain", "leader election"},
		"operate/access":        {"ACL", "RBAC"},
		"operate/monitoring":    {"OpenTelemetry", "Prometheus"},
		"operate/plan":          {"CPU"},
		"operate/security":      {"mTLS", "mutual TLS", "certificate authority", "rotate", "revoke"},
		"operate/tuning":        {"compaction"},
		"operate/upgrade":       {"downgrade", "feature level"},
		"program/keys":          {"compare-and-swap", "TTL", "lease"},
		"program/reads":         {"read consistency"},
		"program/recipes":       {"leader election", "service discovery"},
		"program/retries":       {"idempotent"},
		"program/watches":       {"watch"},
		"recover/majority":      {"disaster recovery"},
		"recover/which-failure": {"troubleshooting"},
		"start/from-etcd":       {"etcd", "lease", "compaction", "RBAC"},
	} {
		anchors := strings.Join(anchorsOf(readFile(t, "docs/"+page+".md")), " ")
		for _, term := range terms {
			if !strings.Contains(anchors, anchorsOf("# " + term)[0]) {
				t.Errorf("docs/%s.md: got the headings %s, want one with %q", page, anchors, term)
			}
		}
	}
}
