package service

import (
	"fmt"
	"testing"

	"github.com/driftless-raft/driftless/internal/surface"
)

func TestErrorsKeepTheirPromises(t *testing.T) {
	p := surface.Promises{}
	for _, r := range refusals {
		p.Add(r.reason, fmt.Sprintf("%s, HTTP %d", r.code, r.status))
		if r.retry > 0 {
			p.Add(r.reason+" says when to try again", "")
		}
	}
	p.Check(t, "errors", *update)
}
