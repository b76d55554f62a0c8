package logging

import (
	"cmp"
	"context"
	"log/slog"
)

// This file adds the attribute "hint" to a server's warnings and errors. The message says what has happened, and
// the hint says what to do.

const hintKey = "hint"

// WithHints returns a logger that adds the hints. A line that passes several such loggers gets its hint once.
// A nil logger stands for [slog.Default], which gets only warnings and errors, since nobody has asked for the rest.
func WithHints(logger *slog.Logger) *slog.Logger {
	return slog.New(hintHandler{cmp.Or(logger, slog.Default()).Handler(), logger == nil})
}

type hintHandler struct {
	slog.Handler
	onlyWarnings bool
}

// Enabled implements [slog.Handler].
func (h hintHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return (level >= slog.LevelWarn || !h.onlyWarnings) && h.Handler.Enabled(ctx, level)
}

// WithAttrs implements [slog.Handler].
func (h hintHandler) WithAttrs(attributes []slog.Attr) slog.Handler {
	return hintHandler{h.Handler.WithAttrs(attributes), h.onlyWarnings}
}

// WithGroup implements [slog.Handler].
func (h hintHandler) WithGroup(name string) slog.Handler {
	return hintHandler{h.Handler.WithGroup(name), h.onlyWarnings}
}

// Handle implements [slog.Handler].
func (h hintHandler) Handle(ctx context.Context, record slog.Record) error {
	hint := Hints[record.Message]
	for attribute := range record.Attrs {
		if attribute.Key == hintKey {
			hint = ""
		}
	}
	if hint != "" {
		record = record.Clone()
		record.AddAttrs(slog.String(hintKey, hint))
	}
	return h.Handler.Handle(ctx, record)
}
