package flash

import "time"

// Times are how long a chip takes to erase one sector, and to program one page or a part of a page.
type Times struct{ Erase, Program time.Duration }

// A TimedDevice is a Device whose writes and erases take time. An operation takes its full time even if the power fails
// during it.
type TimedDevice struct {
	*Device
	Times Times
	// Wait is called with the duration of each write or erase, and should advance the caller's clock or sleep.
	Wait func(time.Duration)
}

// WriteAt waits Times.Program for each page that the write touches, and then programs the bytes.
func (t TimedDevice) WriteAt(p []byte, off int64) (int, error) {
	page := max(t.options.PageBytes, t.options.BlockBytes)
	t.Wait(t.Times.Program * time.Duration((off%page+int64(len(p))+page-1)/page))
	return t.Device.WriteAt(p, off)
}

// EraseBlocks waits Times.Erase for each sector, and then erases the sectors.
func (t TimedDevice) EraseBlocks(start, count int64) error {
	t.Wait(t.Times.Erase * time.Duration(count))
	return t.Device.EraseBlocks(start, count)
}
