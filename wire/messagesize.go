package wire

import "github.com/driftless-raft/driftless/raft"

// The largest overhead of a message, if no varint takes more than eight bytes. That holds below 2⁵⁶, which a board's
// indexes and terms never reach. An Append has seven such numbers. A SnapshotChunk has five, and four in its metadata.
const (
	wideNumber            = 8
	wholeNumber           = 10 // of any value, such as a digest
	bytesNumber           = 5  // of 32 bits
	entryHead             = 3  // of an entry's data below 512 KiB; one more above
	configurationBytesMax = 8 + memberBytes*raft.MaxMembers
	frameOverhead         = headBytes + checksumBytes + bytesNumber + configurationBytesMax
	appendOverhead        = frameOverhead + 7*wideNumber + entryHead*raft.MaxBatch
	chunkOverhead         = frameOverhead + 9*wideNumber + wholeNumber
)

// Fit returns the largest values of [raft.Settings.MaxMessageBytes] and [raft.Settings.ChunkBytes] with which every
// message is sure to fit into a frame of frameBytes bytes. Both results are zero if the frame size is too small.
func Fit(frameBytes uint32) (maxMessageBytes, chunkBytes uint32) {
	frameBytes = min(frameBytes, frameMax)
	if frameBytes <= max(appendOverhead, chunkOverhead) {
		return 0, 0
	}
	if frameBytes >= 1<<(7*entryHead-kindBits) {
		return frameBytes - appendOverhead - raft.MaxBatch, frameBytes - chunkOverhead
	}
	return frameBytes - appendOverhead, frameBytes - chunkOverhead
}
