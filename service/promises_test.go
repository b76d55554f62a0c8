package service

import (
	"fmt"
	"testing"

	"github.com/driftless-raft/driftless/internal/checks/surface"
)

func TestErrorsKeepTheirPromises(t *testing.T) {
	p := surface.Promises{}
	for _, r := range errorReasons {
		p.Add(r.reason, fmt.Sprintf("%s, HTTP %d", r.code, r.httpStatus))
		if r.retryDelay > 0 {
			p.Add(r.reason+" says when to try again", "")
		}
	}
	p.Check(t, "errors", *update)
}
