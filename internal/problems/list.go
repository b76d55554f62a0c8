// Package problems has a server's one list of what is wrong with it at present. The log, the status, the console, the
// summaries and the metric driftless_problems all show that list.
//
// A part of the server reports what it finds, as often as it likes, and the list decides what is logged:
//
//	list.Update(problems.NoSpaceForSnapshot, "", err)
//
// Whatever lasts belongs here, with a [Kind] in kinds.go. Only events that are over at once are logged directly.
package problems

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/logging"
)

const (
	// A lasting problem is logged again after repeatInterval. In between, it is logged again only if its cause changes,
	// for up to causesMax other causes.
	repeatInterval = 24 * time.Hour
	causesMax      = 8
	// problemsMax keeps a program that reports a new sentence each time from filling the memory.
	problemsMax = 256
)

// A Problem is something that is wrong at present.
type Problem struct {
	Kind *Kind
	// Subject distinguishes problems of the same kind, for example by the ID of a peer. It may be empty.
	Subject string
	Since   time.Time
	// Facts are the values of the kind's attributes.
	Facts []any
}

// Fact returns the value of an attribute, or nil.
func (p *Problem) Fact(attribute string) any {
	if at := slices.Index(p.Kind.Attributes, attribute); at >= 0 && at < len(p.Facts) {
		return p.Facts[at]
	}
	return nil
}

// Text says what is wrong, as a clause about the server.
func (p *Problem) Text() string {
	var replacements []string
	for _, attribute := range p.Kind.Attributes {
		replacements = append(replacements, "{"+attribute+"}", fmt.Sprint(p.Fact(attribute)))
	}
	text := strings.NewReplacer(replacements...).Replace(p.Kind.Text)
	return strings.ToValidUTF8(strings.ReplaceAll(text, "\n", "; "), "?") // Joined errors have several lines.
}

// Remedy says what to do. It is the kind's, unless the error shows that another one applies.
func (p *Problem) Remedy() string {
	if err, _ := p.Fact("error").(error); errors.Is(err, fs.ErrPermission) && p.Kind.remedyIfDenied != "" {
		return p.Kind.remedyIfDenied
	}
	return p.Kind.Remedy
}

// cause is the part of the facts whose change is worth another line in the log.
func (p *Problem) cause() string {
	for _, attribute := range []string{"error", "reason"} {
		if err, is := p.Fact(attribute).(error); is {
			return logging.StableMessage(err)
		} else if fact := p.Fact(attribute); fact != nil {
			return fmt.Sprint(fact)
		}
	}
	return ""
}

// A List holds the problems of one server. Any goroutine may use it.
type List struct {
	logger *slog.Logger
	*entries
}

type entries struct {
	mutex    sync.Mutex
	all      []*entry // the oldest first
	reserved []*Kind
	surplus  logging.RateLimited // The problems beyond problemsMax have no entry that remembers what was logged.
}

type entry struct {
	Problem
	logger           *slog.Logger
	seenAt, loggedAt time.Time
	endedAt          time.Time // endedAt is zero while the problem lasts.
	lingers          time.Duration
	loggedCauses     []string
}

// New returns an empty list.
func New(logger *slog.Logger) *List { return &List{logger, new(entries)} }

// LoggingTo returns the same list for a part that has its own logger.
func (l *List) LoggingTo(logger *slog.Logger) *List { return &List{logger, l.entries} }

// Logger returns the list's logger, for one-off events that are not lasting problems.
func (l *List) Logger() *slog.Logger { return l.logger }

// Adopt takes over the problems that were found before the server had its list.
func (l *List) Adopt(early *List) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.all = append(l.all, early.all...)
}

// Reserve says that the caller reports a kind thoroughly, so that a part with a simpler check can leave that check out.
func (l *List) Reserve(kind *Kind) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.reserved = append(l.reserved, kind)
}

// IsReserved reports whether [List.Reserve] was called for a kind.
func (l *List) IsReserved(kind *Kind) bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return slices.Contains(l.reserved, kind)
}

// Set reports that a problem has begun, or still lasts.
func (l *List) Set(kind *Kind, subject string, facts ...any) {
	l.SetFor(kind.Lingers, kind, subject, facts...)
}

// SetFor is like Set, but the problem ends by itself after the time lingers, unless it is reported again. If lingers is
// 0, the problem lasts until it is cleared.
func (l *List) SetFor(lingers time.Duration, kind *Kind, subject string, facts ...any) {
	now := time.Now()
	l.mutex.Lock()
	ended := l.sweep(now)
	e := l.find(kind, subject)
	isSurplus := e == nil && len(l.all) >= problemsMax
	if e == nil {
		e = &entry{Problem: Problem{Kind: kind, Subject: subject, Since: now}, logger: l.logger}
		if !isSurplus {
			l.all = append(l.all, e)
		}
	}
	e.Facts, e.seenAt, e.endedAt, e.lingers = facts, now, time.Time{}, lingers
	problem, isNews := e.Problem, e.takeNews(now)
	l.mutex.Unlock()
	logEnds(ended)
	if isNews && (!isSurplus || l.surplus.Admits(kind.Name, repeatInterval)) {
		var attributes []any
		for _, attribute := range kind.Attributes {
			attributes = append(attributes, attribute, problem.Fact(attribute))
		}
		l.logger.Log(context.Background(), kind.LogLevel, kind.Event, attributes...)
	}
}

// Clear reports that a problem is over, if there was one.
func (l *List) Clear(kind *Kind, subject string) {
	l.clear(func(e *entry) bool { return e.Kind == kind && e.Subject == subject })
}

// Update is for a kind whose only fact is an error. It sets the problem, or clears it if err is nil.
func (l *List) Update(kind *Kind, subject string, err error) {
	if err == nil {
		l.Clear(kind, subject)
	} else {
		l.Set(kind, subject, err)
	}
}

// Replace sets the given problems of a kind, and clears all other problems of that kind.
func (l *List) Replace(kind *Kind, present ...Problem) {
	l.clear(func(e *entry) bool {
		return e.Kind == kind && !slices.ContainsFunc(present, func(p Problem) bool { return p.Subject == e.Subject })
	})
	for _, p := range present {
		l.Set(kind, p.Subject, p.Facts...)
	}
}

// ReplaceTexts is Replace for a kind whose one fact is a sentence.
func (l *List) ReplaceTexts(kind *Kind, texts []string) {
	var present []Problem
	for _, text := range texts {
		present = append(present, Problem{Subject: text, Facts: []any{text}})
	}
	l.Replace(kind, present...)
}

// Present returns the problems that last, the oldest first.
func (l *List) Present() (present []Problem) {
	now := time.Now()
	l.mutex.Lock()
	ended := l.sweep(now)
	for _, e := range l.all {
		if e.endedAt.IsZero() && now.Sub(e.Since) >= e.Kind.ShownAfter {
			present = append(present, e.Problem)
		}
	}
	l.mutex.Unlock()
	logEnds(ended)
	return present
}

func (l *List) clear(isOver func(*entry) bool) {
	now := time.Now()
	l.mutex.Lock()
	for _, e := range l.all {
		if e.endedAt.IsZero() && isOver(e) {
			e.endedAt = now
		}
	}
	ended := l.sweep(now)
	l.mutex.Unlock()
	logEnds(ended)
}

func (l *entries) find(kind *Kind, subject string) *entry {
	if at := slices.IndexFunc(l.all, func(e *entry) bool { return e.Kind == kind && e.Subject == subject }); at >= 0 {
		return l.all[at]
	}
	return nil
}

// sweep removes the problems that are over for good, and returns them.
func (l *entries) sweep(now time.Time) (ended []*entry) {
	l.all = slices.DeleteFunc(l.all, func(e *entry) bool {
		hasExpired := e.lingers > 0 && now.Sub(e.seenAt) >= e.lingers
		if hasExpired || !e.endedAt.IsZero() && now.Sub(e.seenAt) >= e.Kind.Memory {
			ended = append(ended, e)
			return true
		}
		return false
	})
	return ended
}

// takeNews reports whether the problem should be logged now.
func (e *entry) takeNews(now time.Time) bool {
	if e.loggedAt.IsZero() || now.Sub(e.loggedAt) >= repeatInterval {
		e.loggedAt, e.loggedCauses = now, nil
	}
	cause := e.cause()
	if len(e.loggedCauses) > causesMax || slices.Contains(e.loggedCauses, cause) {
		return false
	}
	e.loggedCauses = append(e.loggedCauses, cause)
	return true
}

func logEnds(ended []*entry) {
	for _, e := range ended {
		switch {
		case e.Kind.Event == impaired:
			e.logger.Info("an impairment has ended", "kind", e.Kind.Name, "peer", e.Fact("peer"))
		// The end of a missing link or of differing data has its own log event.
		case e.Kind.Event != noLink && e.Kind != DataDiffers:
			e.logger.Info("a problem has ended", "kind", e.Kind.Name)
		}
	}
}
