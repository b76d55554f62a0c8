//go:build !linux

package servers

import (
	"errors"
	"time"
)

func delaySyncs(time.Duration) error { return errors.New("syncs can be delayed only on Linux") }
