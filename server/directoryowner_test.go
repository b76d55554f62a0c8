package server

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/statemachine"
)

type framedMachine struct {
	protocol.Framed
	letterMachine
}

type customMachine struct {
	protocol.Custom
	letterMachine
}

func TestADirectoryIsRefusedByEveryKindOfMachineThatHasNotWrittenIt(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		s.stop()
		config, file := s.settings, filepath.Join(s.settings.Directory, datadir.Owner)
		config.Listener = &pipeListener{closed: make(chan struct{})}
		opened, err := New(&config, new(framedMachine))
		if err == nil {
			_ = opened.Close(s.T.Context())
			s.T.Error("the store has opened a directory of package server")
		}
		machines := map[string]statemachine.Machine{"server": new(letterMachine), "service": new(framedMachine), "service-machine": new(customMachine)}
		for writer := range machines {
			mustSucceed(s.T, os.WriteFile(file, []byte(writer), 0o600))
			for reader, machine := range machines {
				_, err := ReadForRecovery(config.Directory, machine, func() {})
				if (err == nil) != (reader == writer) || err != nil && !strings.Contains(err.Error(), "holds the data of "+ownerNames[writer]) {
					s.T.Errorf("%s in a directory of %s: %v", reader, writer, err)
				}
			}
		}
		mustSucceed(s.T, os.Remove(file))
		for reader, machine := range machines {
			if _, err := ReadForRecovery(config.Directory, machine, func() {}); (err != nil) != (reader == customOwner) {
				s.T.Errorf("%s in a directory of 0.6.0: %v", reader, err)
			}
		}
	})
}

func TestACustomMachineThatHasLostItsFileIsNotifiedHowToKeepItsData(t *testing.T) {
	directory, state := t.TempDir(), newReplicatedState(new(customMachine))
	if err := state.checkOwner(directoryAt(directory)); err == nil || !strings.Contains(err.Error(), `write "service-machine" into that file`) {
		t.Errorf("without the file: %v", err)
	}
	mustSucceed(t, os.WriteFile(filepath.Join(directory, datadir.Owner), []byte("service-machine\n"), 0o600))
	mustSucceed(t, state.checkOwner(directoryAt(directory)))
}
