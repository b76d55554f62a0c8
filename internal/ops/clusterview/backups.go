package clusterview

import (
	"fmt"
	"time"

	"github.com/driftless-raft/driftless/internal/problems"
)

// noteBackups finds the newest backup that any server knows of.
func (c *Status) noteBackups() {
	for i := range c.Servers {
		schedule := c.Servers[i].Answer.GetBackups()
		if taken := time.Unix(schedule.GetLastTime(), 0).UTC(); schedule.GetLast() != "" && taken.After(c.LastBackupAt) {
			c.LastBackup, c.LastBackupAt = schedule.GetLast(), taken
		}
	}
}

func checkBackups(c *Status) (found []Finding) {
	for i := range c.Servers {
		if problem := c.Servers[i].Answer.GetBackups().GetProblem(); problem != "" {
			found = append(found, Finding{
				Level: Degraded, Text: fmt.Sprintf("Backups fail at server %d.", c.Servers[i].ID),
				Advice: "The last attempt has ended with: " + problem + ".",
				Kind:   problems.FailedBackup.Name, statedFor: []uint32{c.Servers[i].ID},
			})
		}
	}
	return found
}
