// Package loghints explains a server's warnings and errors in their own log lines.
//
// The message of a log event is promised, so an obscure message can't be reworded. The event gets the attribute "hint"
// instead. A test compares the hints with docs/reference/logs.md.
package loghints

import (
	"context"
	"log/slog"
)

const key = "hint"

// Wrap returns a logger that adds the hints. A line that passes several such loggers gets its hint once.
func Wrap(logger *slog.Logger) *slog.Logger { return slog.New(handler{logger.Handler()}) }

type handler struct{ slog.Handler }

// WithAttrs implements [slog.Handler].
func (h handler) WithAttrs(attributes []slog.Attr) slog.Handler {
	return handler{h.Handler.WithAttrs(attributes)}
}

// WithGroup implements [slog.Handler].
func (h handler) WithGroup(name string) slog.Handler { return handler{h.Handler.WithGroup(name)} }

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
