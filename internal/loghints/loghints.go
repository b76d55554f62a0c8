// Package loghints adds the attribute "hint" to a server's warnings and errors. The message says what has happened, and
// the hint says what to do.
package loghints

import (
	"cmp"
	"context"
	"log/slog"
)

const key = "hint"

// Wrap returns a logger that adds the hints. A line that passes several such loggers gets its hint once.
// A nil logger stands for [slog.Default], which gets only warnings and errors, since nobody has asked for the rest.
func Wrap(logger *slog.Logger) *slog.Logger {
	return slog.New(handler{cmp.Or(logger, slog.Default()).Handler(), logger == nil})
}

type handler struct {
	slog.Handler
	onlyWarnings bool
}

// Enabled implements [slog.Handler].
func (h handler) Enabled(ctx context.Context, level slog.Level) bool {
	return (level >= slog.LevelWarn || !h.onlyWarnings) && h.Handler.Enabled(ctx, level)
}

// WithAttrs implements [slog.Handler].
func (h handler) WithAttrs(attributes []slog.Attr) slog.Handler {
	return handler{h.Handler.WithAttrs(attributes), h.onlyWarnings}
}

// WithGroup implements [slog.Handler].
func (h handler) WithGroup(name string) slog.Handler {
	return handler{h.Handler.WithGroup(name), h.onlyWarnings}
}

// Handle implements [slog.Handler].
func (h handler) Handle(ctx context.Context, record slog.Record) error {
	hint := Hints[record.Message]
	for attribute := range record.Attrs {
		if attribute.Key == key {
			hint = ""
		}
	}
	if hint != "" {
		record = record.Clone()
		record.AddAttrs(slog.String(key, hint))
	}
	return h.Handler.Handle(ctx, record)
}
