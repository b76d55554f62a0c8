package operator

import (
	"testing"
	"time"
)

func TestProgressElsewhereDoesNotRestartASuspendedTimeout(t *testing.T) {
	_, steps, end := WithStepTimeout(t.Context(), time.Hour)
	defer end()
	_ = steps.Without(func() error {
		_ = steps.Without(func() error { return nil })
		if steps.restart(); steps.timer.Stop() {
			t.Error("got a running timer, want a stopped one")
		}
		return nil
	})
}
