package server

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/protocol"
)

type framedMachine struct {
	protocol.Framed
	letterMachine
}

func TestADirectoryIsRefusedByThePackageThatHasNotWrittenIt(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		s.stop()
		config, file := s.settings, filepath.Join(s.settings.Directory, ownerFile)
		refused := func(err error, owner string) {
			if err == nil || !strings.Contains(err.Error(), "was written through package "+owner) {
				s.t.Errorf("a directory of package %s: %v", owner, err)
			}
		}
		config.Listener = &pipeListener{closed: make(chan struct{})}
		opened, err := New(&config, new(framedMachine))
		if refused(err, "server"); err == nil {
			_ = opened.Close(s.t.Context())
		}
		mustSucceed(s.t, os.WriteFile(file, []byte("service"), 0o600))
		_, err = ReadForRecovery(config.Directory, new(letterMachine), func() {})
		refused(err, "service")
		mustSucceed(s.t, os.Remove(file))
		_, err = ReadForRecovery(config.Directory, new(framedMachine), func() {})
		mustSucceed(s.t, err)
	})
}
