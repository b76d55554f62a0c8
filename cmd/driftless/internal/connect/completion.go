package connect

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/ops/operator"
)

const (
	// completionTimeout is how long a shell may hang after the Tab key.
	completionTimeout = time.Second
	// completionsMax limits the number of keys that are offered. Nobody reads a longer list.
	completionsMax = 2000
)

// askQuietly returns what a function finds in the cluster, or nil.
func (t *Flags) askQuietly(find func(context.Context, *client.Client, *Context) []string) []string {
	known, err := LoadContext(t.Context)
	if err != nil {
		return nil
	}
	c, err := t.client(known)
	if err != nil {
		return nil
	}
	defer c.Close() //nolint:errcheck // No request is in flight.
	ctx, cancel := context.WithTimeout(context.Background(), completionTimeout)
	defer cancel()
	return find(ctx, c, known)
}

// CompleteMembers returns the members' IDs for a shell, each with a suffix.
func (t *Flags) CompleteMembers(suffix string) []string {
	return t.askQuietly(func(ctx context.Context, c *client.Client, known *Context) (ids []string) {
		for _, member := range operator.Poll(ctx, c, known.Servers, false).Best().GetMembers() {
			ids = append(ids, fmt.Sprint(member.GetId(), suffix))
		}
		return ids
	})
}

// plainWord matches words without characters that are special to a shell. Only such keys are offered, because any
// client may have chosen a key, and Bash inserts a completion unquoted.
var plainWord = regexp.MustCompile(`^[\pL\pN_./:@+,-]+$`)

// CompleteKeys returns shell completions for the keys with a prefix, each cut off after its next slash. It never
// returns a partial list, because the shell inserts the prefix that all completions have in common.
func (t *Flags) CompleteKeys(prefix string) []string {
	return t.askQuietly(func(ctx context.Context, c *client.Client, _ *Context) (found []string) {
		for next := (client.Range{Prefix: prefix, KeysOnly: true}); len(found) <= completionsMax; {
			page, err := c.Range(ctx, next)
			if err != nil {
				return nil
			}
			for _, item := range page.Items {
				word := item.Key
				next.After = word
				if folder, _, is := strings.Cut(strings.TrimPrefix(word, prefix), "/"); is {
					word = prefix + folder + "/"
					next.After = max(item.Key, word+string(unicode.MaxRune)) // This skips the rest of the folder.
				}
				if plainWord.MatchString(word) {
					found = append(found, word)
				}
			}
			found = slices.Compact(found)
			if !page.More {
				return found
			}
		}
		return nil
	})
}
