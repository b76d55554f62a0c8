//go:build !unix

package servers

import "errors"

func (*process) freeze() error { return errors.New("a process can be frozen only on Unix") }

func (*process) thaw() error { return nil }
