package server

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
	"github.com/driftless-raft/driftless/statemachine"
)

func machineOfKind(kind hosting.Kind) statemachine.Machine {
	d := hosting.Describe(new(fixtures.Letters))
	d.Kind = kind
	return d
}

func TestADirectoryIsRefusedByEveryKindOfMachineThatHasNotWrittenIt(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		s.stop()
		config, file := s.settings, filepath.Join(s.settings.Directory, datadir.Owner)
		opened, err := New(&config, machineOfKind(hosting.Store))
		if err == nil {
			_ = opened.Close(s.T.Context())
			s.T.Error("the store has opened a directory of package server")
		}
		kinds := []hosting.Kind{"server", "service", "service-machine"}
		for _, writer := range kinds {
			mustSucceed(s.T, s.files.write(file, []byte(writer)))
			for _, reader := range kinds {
				_, err := config.ReadForRecovery(machineOfKind(reader), func() {})
				if (err == nil) != (reader == writer) || err != nil && !strings.Contains(err.Error(), "holds the data of "+writer.InWords()) {
					s.T.Errorf("%s in a directory of %s: %v", reader, writer, err)
				}
			}
		}
		mustSucceed(s.T, s.files.Remove(file))
		for _, reader := range kinds {
			if _, err := config.ReadForRecovery(machineOfKind(reader), func() {}); (err != nil) != (reader == hosting.Custom) {
				s.T.Errorf("%s in a directory of 0.6.0: %v", reader, err)
			}
		}
	})
}

func TestACustomMachineThatHasLostItsFileIsNotifiedHowToKeepItsData(t *testing.T) {
	config := inMemory(new(Config))
	files, directory := filesOf(config), config.Directory
	err := checkKind(hosting.Custom, files.directoryAt(directory))
	if err == nil || !strings.Contains(err.Error(), `write "service-machine" into that file`) {
		t.Errorf("without the file: %v", err)
	}
	mustSucceed(t, files.write(filepath.Join(directory, datadir.Owner), []byte("service-machine\n")))
	mustSucceed(t, checkKind(hosting.Custom, files.directoryAt(directory)))
}

func TestOneCommandOfTheStoreLetsItReadAnUnmarkedLog(t *testing.T) {
	store := hosting.Describe(new(fixtures.Letters))
	store.Classify = func(command []byte) (isOwn, isForeign bool) { return command[0] == 'a', command[0] != 'a' }
	for letters, want := range map[string]bool{"ba": true, "bb": false} {
		b := buildStore(t, membersOf("vvv")).letters(letters)
		b.close()
		if _, err := b.settings.ReadForRecovery(store, func() {}); (err == nil) != want {
			t.Errorf("%s: got the error %v, want success: %v", letters, err, want)
		}
	}
}
