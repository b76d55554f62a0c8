package flash

import "time"

// Times are how long a chip takes to erase a sector, and to program within a page.
type Times struct{ Erase, Program time.Duration }

// TimedDevice is a Device that takes time. A power failure does not shorten it.
type TimedDevice struct {
	*Device
	Times Times
	// Wait lets the time pass on the clock of the device's user.
	Wait func(time.Duration)
}

// WriteAt takes the time to program for each page that it touches.
func (t TimedDevice) WriteAt(p []byte, off int64) (int, error) {
	page := max(t.options.PageBytes, t.options.BlockBytes)
	t.Wait(t.Times.Program * time.Duration((off%page+int64(len(p))+page-1)/page))
	return t.Device.WriteAt(p, off)
}

// EraseBlocks takes the time to erase for each sector.
func (t TimedDevice) EraseBlocks(start, count int64) error {
	t.Wait(t.Times.Erase * time.Duration(count))
	return t.Device.EraseBlocks(start, count)
}
