//go:build !linux

package platform

import (
	"errors"
	"os"
)

func acrossMachines(file *os.File, writing bool) error {
	take := shared
	if writing {
		take = exclusive
	}
	if err := take(file); !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	return nil
}

// unlockAcrossMachines has nothing to do: here there is one kind of lock.
func unlockAcrossMachines(*os.File) {}
