package operator

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestAFileThatIsNoBackupIsRefusedByItsFirstBytes(t *testing.T) {
	input := io.MultiReader(strings.NewReader(strings.Repeat("x", 8192)), iotest.ErrReader(errors.New("read too far")))
	_, err := OpenBackup("-", func() (io.ReadCloser, error) { return io.NopCloser(input), nil })
	if want := "is not a backup"; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
