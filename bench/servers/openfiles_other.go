//go:build !linux

package servers

import "errors"

func allowOpenFiles(int) error { return errors.New("a fleet can be measured only on Linux") }
