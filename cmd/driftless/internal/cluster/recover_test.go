package cluster

import "testing"

func TestARecoveryRefusesABackupThatWouldNotBeKept(t *testing.T) {
	for name, refused := range map[string]bool{"-": true, "data/saved.backup": true, "data.backup": false} {
		if err := (&recoverCommand{Directory: "data", Backup: name}).Validate(); refused != (err != nil) {
			t.Errorf("--backup %s: %v", name, err)
		}
	}
}
