package flash

// Rot is the name of [Device.FlipBits] in release 0.6.0.
//
// Deprecated: use FlipBits.
func (d *Device) Rot(offset int64, mask byte) { d.FlipBits(offset, mask) }
