package admin

import (
	"io"
	"log/slog"
	"net/http"
	"strings"
)

func (a *Admin) level(w http.ResponseWriter, _ *http.Request) {
	if a.config.Level == nil {
		respond(w, http.StatusNotFound, "the level of this server's log is fixed\n")
		return
	}
	respond(w, http.StatusOK, strings.ToLower(a.config.Level.Level().String())+"\n")
}

func (a *Admin) setLevel(w http.ResponseWriter, r *http.Request) {
	wanted, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 64))
	var level slog.Level
	if err == nil {
		err = level.UnmarshalText([]byte(strings.TrimSpace(string(wanted))))
	}
	if err != nil {
		respond(w, http.StatusBadRequest, "the level must be debug, info, warn or error: "+err.Error()+"\n")
		return
	}
	switch {
	case a.config.Level == nil:
	case level > a.quietest: // The port has no authentication, and the log is the audit trail.
		respond(w, http.StatusForbidden, "this port can't make the log quieter than "+strings.ToLower(a.quietest.String())+
			": change the setting log-level, and restart the server\n")
		return
	default:
		a.config.Level.Set(level)
		a.config.Logger.Info("the level of the log was changed", "to", level.String())
	}
	a.level(w, r)
}
