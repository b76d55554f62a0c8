//go:build !driftless_board && !tinygo

package checksum

import "hash/crc32"

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// CRC32C extends the checksum before with data. Pass zero to start. This
// version uses the processor's CRC instruction.
func CRC32C(before uint32, data []byte) uint32 { return crc32.Update(before, castagnoli, data) }
