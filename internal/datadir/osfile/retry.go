package osfile

import (
	"fmt"
	"time"
)

// These limits say for how long a rename or a removal is retried. The log waits longer, as it would for a slow disk,
// because it fails afterwards. Callers of WriteFile have other work, and can continue without the file.
const (
	logRetryTimeout  = 30 * time.Second
	fileRetryTimeout = 3 * time.Second
)

// retryWhileHeld retries a rename or a removal while its error suggests that another program, such as a virus scanner
// or a backup tool, has the file open. A retry is safe because the refused operation has changed nothing, unlike a
// failed write or sync.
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
