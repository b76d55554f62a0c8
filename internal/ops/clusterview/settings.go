package clusterview

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/internal/wording"
)

// checkSettings finds the settings by which the cluster would behave differently under another leader.
func checkSettings(c *Status) (found []Finding) {
	names := map[string]string{}
	for i := range c.Servers {
		maps.Copy(names, c.Servers[i].Answer.GetSettings())
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		servers := map[string][]uint32{}
		for i := range c.Servers {
			if settings := c.Servers[i].Answer.GetSettings(); len(settings) > 0 { // Older servers report none.
				servers[settings[name]] = append(servers[settings[name]], c.Servers[i].ID)
			}
		}
		var values []string
		for _, value := range slices.Sorted(maps.Keys(servers)) {
			values = append(values, fmt.Sprintf("%s at %s", cmp.Or(value, "not set"), wording.Servers(servers[value])))
		}
		if len(values) > 1 {
			found = append(found, Finding{
				Level: Degraded, Text: fmt.Sprintf("The setting %s differs between servers.", name),
				Advice: "It is " + strings.Join(values, "; ") + ". Make it the same, and restart those that you change in turn.",
			})
		}
	}
	return found
}
