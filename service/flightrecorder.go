package service

import (
	"slices"
	"time"

	"github.com/driftless-raft/driftless/api"
)

// recorderServer implements [api.FlightRecorderServer].
type recorderServer struct {
	api.UnimplementedFlightRecorderServer
	host *host
}

const recentSeconds = 24 * 60 * 60

// Read implements [api.FlightRecorderServer].
func (r recorderServer) Read(request *api.RecordingRequest, stream api.FlightRecorder_ReadServer) error {
	age := time.Duration(request.GetSeconds()) * time.Second
	return r.host.owned.Recording(age, request.GetJournals(), func(name string, content []byte) error {
		for piece := range slices.Chunk(content, backupPieceBytes) {
			if err := stream.Send(&api.RecordingResponse{Name: name, Piece: piece}); err != nil {
				return err
			}
		}
		return nil
	})
}

// Recent implements [api.FlightRecorderServer].
func (r recorderServer) Recent(request *api.RecordingRequest, stream api.FlightRecorder_RecentServer) error {
	return r.Read(&api.RecordingRequest{Seconds: min(request.GetSeconds(), recentSeconds)}, stream)
}

// RecorderAt returns the flight recorder of the server at a client address, over the connections of [Service.StatusAt].
func (s *Service) RecorderAt(address string) (api.FlightRecorderClient, error) {
	connection, err := s.connections.at(address)
	return api.NewFlightRecorderClient(connection), err
}
