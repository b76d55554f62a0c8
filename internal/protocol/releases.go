package protocol

import "fmt"

// PreviousRelease is the only earlier release that is promised to work with this one. It is also the release to which
// a server that is too old must be upgraded, because it still works with all releases before it.
const PreviousRelease = "0.14.0"

// UpgradeAdvice tells the operator of a server that is too old what to do.
const UpgradeAdvice = "upgrade it to release " + PreviousRelease + " first"

// A Status is the part of a server's status response that shows the server's age.
type Status interface {
	GetCore() string
	GetNewestMachineVersion() uint32
}

// IsTooOld reports whether a status comes from a server that would ignore parts of today's requests, such as the
// cluster ID. Every Driftless server names its core, unlike a stand-in in an application's test. Every server that is
// recent enough also names the version of its state machine.
func IsTooOld(s Status) bool { return s.GetCore() != "" && s.GetNewestMachineVersion() == 0 }

// CheckRelease returns an error if the status of the server at an address shows that the server is too old.
func CheckRelease(address string, s Status) error {
	if IsTooOld(s) {
		return fmt.Errorf("the server at %s is too old: %s", address, UpgradeAdvice)
	}
	return nil
}
