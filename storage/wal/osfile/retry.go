package osfile

import (
	"fmt"
	"time"
)

// For how long a change of a name is tried again. The log waits for it as for a slow disk, and fails afterwards. Callers
// of WriteFile have other work, and can continue without the file.
const (
	logRetryTimeout  = 30 * time.Second
	fileRetryTimeout = 3 * time.Second
)

// retryWhileHeld repeats a change of a name for as long as another program, such as a virus scanner or a backup, may be
// what prevents it. A refused change has changed nothing, unlike a failed write or sync.
func retryWhileHeld(timeout time.Duration, change func() error) error {
	begun := time.Now()
	for pause := time.Millisecond; ; pause = min(2*pause, 100*time.Millisecond) {
		err := change()
		if !mayBeHeld(err) {
			return err
		}
		if time.Since(begun) >= timeout {
			return fmt.Errorf("%w (tried for %v)", err, timeout)
		}
		time.Sleep(pause)
	}
}
