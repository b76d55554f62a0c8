package locked

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/environment"
)

// acquire waits for the lock or a signal. It returns both if they arrive together.
func (l *Command) acquire(
	ctx context.Context, s cli.Streams, c *client.Client, signals <-chan os.Signal,
) (lock *client.Lock, received syscall.Signal, err error) {
	host, _ := os.Hostname() // It only helps people to find the holder.
	value := []byte(*cmp.Or(l.Value, new(fmt.Sprintf("%s, process %d", host, os.Getpid()))))
	waiting, end := context.WithCancel(ctx)
	var tasks sync.WaitGroup
	tasks.Go(func() {
		select {
		case one := <-signals:
			received = numberOf(one)
			end()
		case <-waiting.Done():
		}
	})
	if l.NoWait {
		lock, err = c.TryLock(waiting, l.Name, value, l.TTL)
	} else {
		tasks.Go(func() { l.printNotice(waiting, s, c) })
		lock, err = c.Lock(waiting, l.Name, value, l.TTL)
	}
	end()
	tasks.Wait()
	if errors.Is(ctx.Err(), context.Canceled) { // Package connect has seen Ctrl-C.
		received = syscall.SIGINT
	}
	return lock, received, err
}

// printNotice explains a long wait.
func (l *Command) printNotice(ctx context.Context, s cli.Streams, c waitingClient) {
	if !environment.Sleep(ctx, cli.FirstNoticeAfter) {
		return
	}
	item, found, err := l.readKey(ctx, c)
	switch {
	case ctx.Err() != nil:
	case err != nil:
		fmt.Fprintf(s.Err, "driftless: waiting for the lock %q: %v\n", l.Name, notServed(err))
	default:
		fmt.Fprintf(s.Err, "driftless: waiting for the lock %q: 'driftless kv get' shows its holder\n", l.Name)
	}
	if found && item.TTL == 0 {
		fmt.Fprintf(s.Err, "driftless: the key %q has no time to live, so it blocks the lock until it is deleted: "+
			"choose another name, or use 'driftless kv del'\n", l.Name)
	}
}

// readKey reads the lock's key, in order to distinguish a lock that is held from a cluster that is unavailable.
func (l *Command) readKey(ctx context.Context, c waitingClient) (client.Item, bool, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return c.Get(ctx, l.Name, client.Linearizable)
}

func notServed(cause error) error {
	text := cause.Error()
	if failure, is := errors.AsType[*client.Error](cause); is {
		text = failure.Message
	}
	return fmt.Errorf("no majority of the servers answers (%s): see 'driftless cluster status'", text)
}

// A waitingClient is the part of a [client.Client] that is needed to explain or abandon the wait for a lock.
type waitingClient interface {
	Get(ctx context.Context, key string, freshness client.Freshness) (client.Item, bool, error)
	io.Closer
}

// giveUp ends a wait after a signal or, without one, after the timeout. Closing the client settles an acquisition
// that is still under way, so only its error says whether the lock may have been taken.
func (l *Command) giveUp(s cli.Streams, c waitingClient, received syscall.Signal, cause error) ending {
	var unread error
	if received == 0 && !l.NoWait {
		_, _, unread = l.readKey(context.Background(), c)
	}
	if failure, is := errors.AsType[*client.Error](c.Close()); is && failure.Unknown {
		return ending{err: s.Fail(cli.ExitUnknown, fmt.Errorf(
			"the command was not run, but the lock %q may have been taken: if so, it expires after %v", l.Name, l.TTL))}
	}
	if received != 0 {
		return ending{err: cli.ExitError(128 + int(received)), signal: received}
	}
	if failure, is := errors.AsType[*client.Error](cause); is && l.NoWait {
		settled := *failure
		settled.Unknown = false
		return ending{err: s.ReportRequestError(&settled)}
	}
	if unread != nil {
		return ending{err: s.Fail(cli.ExitRefused, fmt.Errorf(
			"the lock %q could not be taken within %v: %w", l.Name, l.timeout(), notServed(unread)))}
	}
	return ending{err: s.Fail(cli.ExitRefused, fmt.Errorf("the lock %q was not free within %v", l.Name, l.timeout()))}
}

// timeout returns the limit of the wait, or 0 if it has none.
func (l *Command) timeout() time.Duration {
	if l.NoWait {
		return cmp.Or(l.Timeout, 10*time.Second)
	}
	return l.Timeout
}
