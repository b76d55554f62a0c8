package typed

import (
	"strings"
	"testing"
)

func TestACommandThatJSONWouldChangeIsNotSent(t *testing.T) {
	for command, changed := range map[string]bool{
		"M\xfcller": true, "\\\xfc": true, "cut \xc3": true, "Müller": false, "\ufffd": false, `\ufffd`: false, `\\ufffd`: false,
	} {
		sent := false
		_, err := call[int](map[string]int{command: 1}, func([]byte) ([]byte, error) { sent = true; return []byte("{}"), nil })
		if refused := err != nil && strings.Contains(err.Error(), "nothing was sent"); refused != changed || sent == changed {
			t.Errorf("%q: sent %v, error %v", command, sent, err)
		}
	}
}
