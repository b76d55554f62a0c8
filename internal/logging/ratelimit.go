package logging

import (
	"crypto/x509"
	"errors"
	"log/slog"
	"maps"
	"net"
	"strings"
	"sync"
	"time"
)

// This file logs warnings that would repeat, such as failed connections, once an hour each.

// A RateLimited logger drops warnings that it has logged within the last hour. Its zero value is ready to use, by any
// number of goroutines.
type RateLimited struct {
	mutex  sync.Mutex
	logged map[string]time.Time
}

const (
	interval    = time.Hour
	maxWarnings = 1000 // maxWarnings limits the different warnings in one interval.
)

// StableMessage returns the text of an error without the addresses of a connection, which have another
// port each time, and without the current time, which the error of an expired certificate contains.
func StableMessage(err error) string {
	if failed, is := errors.AsType[*net.OpError](err); is {
		return failed.Op + ": " + failed.Err.Error()
	}
	if invalid, is := errors.AsType[x509.CertificateInvalidError](err); is && invalid.Reason == x509.Expired {
		return strings.Replace(err.Error(), invalid.Detail, "", 1)
	}
	return err.Error()
}

// Warn logs an event, the peer or client that caused it, and the error, unless it has logged the same within
// the hour, or too many other warnings.
func (l *RateLimited) Warn(to *slog.Logger, event, from string, err error) {
	if l.Admits(event+"\x00"+from+"\x00"+StableMessage(err), interval) {
		to.Warn(event, "from", from, "error", err)
	}
}

// Admits reports whether a line may be logged now, and if so remembers it for an interval.
func (l *RateLimited) Admits(line string, interval time.Duration) bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	now := time.Now()
	if before, logged := l.logged[line]; logged && now.Sub(before) < interval {
		return false
	}
	if len(l.logged) >= maxWarnings {
		maps.DeleteFunc(l.logged, func(_ string, at time.Time) bool { return now.Sub(at) >= interval })
		if len(l.logged) >= maxWarnings {
			return false // a client that fails in a new way each time must not fill the log
		}
	}
	if l.logged == nil {
		l.logged = map[string]time.Time{}
	}
	l.logged[line] = now
	return true
}
