package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/wording"
)

const (
	// attemptsMax is how many requests in a row may fail without delivering a new byte.
	attemptsMax = 3
	// attemptPause is the pause between two attempts at a request.
	attemptPause = 200 * time.Millisecond
)

// WithRetries returns a destination that retries listings and downloads if they fail, or receive nothing for
// silenceMax. A silenceMax of 0 sets no limit. A folder is returned unchanged.
func WithRetries(at Destination, silenceMax time.Duration) Destination {
	if b, is := at.(*bucket); is {
		return &retryingBucket{b, cmp.Or(max(silenceMax, 0), math.MaxInt64)}
	}
	return at
}

type retryingBucket struct {
	*bucket
	silenceMax time.Duration
}

// A watchdog ends the context of a request when the service is silent.
type watchdog struct {
	ctx   context.Context
	end   context.CancelCauseFunc
	timer *time.Timer
	limit time.Duration
}

func newWatchdog(ctx context.Context, limit time.Duration) *watchdog {
	ctx, end := context.WithCancelCause(ctx)
	timer := time.AfterFunc(limit, func() {
		end(fmt.Errorf("nothing has arrived for %v: raise --timeout to wait longer", limit))
	})
	return &watchdog{ctx, end, timer, limit}
}

func (w *watchdog) restart() { w.timer.Reset(w.limit) }

// finish ends the request, and returns the cause of its error, which may be nil.
func (w *watchdog) finish(err error) error {
	defer w.end(nil)
	w.timer.Stop()
	switch {
	case err != nil && w.ctx.Err() != nil:
		return context.Cause(w.ctx)
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF): // A caller might take these for the backup's end.
		return errors.New("the connection was closed too early")
	}
	return err
}

// retry repeats a failed request, unless the service has refused it with a 4xx status. The library itself repeats the
// requests for which the service asks for a retry.
func retry(ctx context.Context, request func() error) error {
	for attempts := 1; ; attempts++ {
		err := request()
		status := minio.ToErrorResponse(err).StatusCode
		switch {
		case err == nil, status >= http.StatusBadRequest && status < http.StatusInternalServerError:
			return err
		case attempts == attemptsMax:
			return fmt.Errorf("%w (tried %s)", err, wording.Plural(attempts, "time"))
		case !environment.Sleep(ctx, attemptPause):
			return err
		}
	}
}

func (b *retryingBucket) list(ctx context.Context, prefix string) (names []string, err error) {
	err = retry(ctx, func() error {
		request := newWatchdog(ctx, b.silenceMax)
		names, err = b.listWithProgress(request.ctx, prefix, request.restart)
		return request.finish(err)
	})
	return names, err
}

func (b *retryingBucket) read(ctx context.Context, name string) (io.ReadCloser, error) {
	ctx, end := context.WithCancel(ctx)
	return &download{from: b, name: name, ctx: ctx, end: end}, nil
}

// A download reads an object. After a failed request, it resumes at the byte where that request ended.
type download struct {
	from *retryingBucket
	name string
	ctx  context.Context
	end  context.CancelFunc

	tag       string // tag is the object's ETag, which keeps parts of two different objects from being joined.
	delivered int64
	ended     error // every further read returns it

	request  *watchdog // nil between requests
	body     io.Reader
	repeated int64 // how many of the body's next bytes were delivered before
}

// Close implements [io.Closer]. It ends a read that is under way.
func (d *download) Close() error {
	d.end()
	return nil
}

// Read implements [io.Reader].
func (d *download) Read(into []byte) (n int, err error) {
	if d.ended != nil || len(into) == 0 {
		return 0, d.ended
	}
	err = retry(d.ctx, func() error {
		n, err = d.receive(into)
		if err != nil {
			err, d.request = d.request.finish(err), nil
		}
		d.delivered += int64(n)
		if n > 0 {
			return nil // After an error, the next read sends another request.
		}
		return err
	})
	if err != nil {
		d.ended = fmt.Errorf("%s%s can't be downloaded after %d bytes: %w", d.from, d.name, d.delivered, err)
	}
	return n, d.ended
}

// receive waits for new bytes, or for the end of the object.
func (d *download) receive(into []byte) (n int, err error) {
	if d.request == nil {
		err = d.sendRequest()
	}
	// Time that the caller spends between reads does not count as silence of the service.
	defer d.request.timer.Stop()
	for n == 0 && err == nil {
		d.request.restart()
		n, err = d.body.Read(into)
		skipped := min(d.repeated, int64(n))
		n, d.repeated = copy(into, into[skipped:n]), d.repeated-skipped
		if errors.Is(err, io.EOF) {
			d.ended = io.EOF
			return n, nil
		}
	}
	return n, err
}

func (d *download) sendRequest() error {
	d.request = newWatchdog(d.ctx, d.from.silenceMax)
	var options minio.GetObjectOptions
	if d.delivered > 0 {
		options.Set("Range", fmt.Sprintf("bytes=%d-", d.delivered))
		// If the service sends no ETags, the backup's checksum detects a changed object.
		_ = options.SetMatchETag(d.tag)
	}
	core := minio.Core{Client: d.from.client}
	body, object, header, err := core.GetObject(d.request.ctx, d.from.name, d.from.prefix+d.name, options)
	if err != nil {
		return err
	}
	context.AfterFunc(d.request.ctx, func() { _ = body.Close() }) // It was only read.
	d.body, d.tag, d.repeated = body, object.ETag, 0
	if header.Get("Content-Range") == "" { // A proxy may ignore the range.
		d.repeated = d.delivered
	}
	return nil
}
