// Package browser opens pages in the default browser.
package browser

import (
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"
)

// openTimeout is how long to wait for the opener to fail. One that starts a
// new browser does not exit until the last window is closed.
const openTimeout = 2 * time.Second

// Open opens a URL or a file. It returns an error if no browser could be
// started.
func Open(page string) error {
	if !strings.Contains(page, "://") {
		var err error
		page, err = filepath.Abs(page)
		if err != nil {
			return err
		}
	}
	opener := []string{"xdg-open"}
	switch runtime.GOOS {
	case "darwin":
		opener = []string{"open"}
	case "windows":
		opener = []string{"rundll32", "url.dll,FileProtocolHandler"}
	}
	opening := exec.Command(opener[0], append(opener[1:], page)...)
	if err := opening.Start(); err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- opening.Wait() }()
	select {
	case err := <-ended:
		return err
	case <-time.After(openTimeout):
		return nil
	}
}
