package bulk

import (
	"slices"
	"time"

	"github.com/driftless-raft/driftless/api"
)

// recentSeconds is how far back [Streams.Recent] may reach.
const recentSeconds = 24 * 60 * 60

// Read implements [api.FlightRecorderServer]. It streams the requested summaries and journals, one file after another.
func (s *Streams) Read(request *api.RecordingRequest, stream api.FlightRecorder_ReadServer) error {
	age := time.Duration(request.GetSeconds()) * time.Second
	return s.disk.Recording(age, request.GetJournals(), func(name string, content []byte) error {
		for piece := range slices.Chunk(content, backupPieceBytes) {
			if err := stream.Send(&api.RecordingResponse{Name: name, Piece: piece}); err != nil {
				return err
			}
		}
		return nil
	})
}

// Recent implements [api.FlightRecorderServer]. It is like [Streams.Read], but because any client may call it, it sends
// no journals, and summaries of at most one day.
func (s *Streams) Recent(request *api.RecordingRequest, stream api.FlightRecorder_RecentServer) error {
	return s.Read(&api.RecordingRequest{Seconds: min(request.GetSeconds(), recentSeconds)}, stream)
}
