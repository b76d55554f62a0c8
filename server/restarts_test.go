package server

import (
	"slices"
	"testing"
	"time"
)

func TestRestartsAreForgottenAfterTenMinutes(t *testing.T) {
	now := time.Now()
	seen := restarts{now.Add(-11 * time.Minute), now.Add(-9 * time.Minute), now}
	if got, want := seen.recent(now), seen[1:]; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
