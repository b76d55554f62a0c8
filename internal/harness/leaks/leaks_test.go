package leaks

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func TestOnlyGoroutinesThatStartedSinceAreFound(t *testing.T) {
	end := make(chan struct{})
	defer close(end)
	go func() { <-end }()
	left := track(t.TempDir())
	started := make(chan struct{})
	go func() {
		go func() {
			close(started)
			<-end
		}()
		<-end
	}()
	<-started
	if found := left(); len(found) != 2 || !strings.Contains(found[0], t.Name()) {
		t.Errorf("found %q, want a goroutine and its child", found)
	}
}

func TestAFileIsFoundUntilItIsClosed(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux lists open files")
	}
	directory := t.TempDir()
	left := track(directory)
	file, err := os.Create(filepath.Join(directory, "open"))
	if err != nil {
		t.Fatal(err)
	}
	if found := left(); len(found) != 1 {
		t.Errorf("found %q, want the file", found)
	}
	if err := file.Close(); err != nil || len(left()) != 0 {
		t.Errorf("found %q after it was closed, %v", left(), err)
	}
}
