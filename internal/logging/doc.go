// Package logging adds three things to a server's [log/slog.Logger]: hints that say what to do about a warning, a queue
// that keeps a blocked output from blocking the process, and a rate limit for warnings that would repeat.
package logging
