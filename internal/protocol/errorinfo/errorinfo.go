// Package errorinfo reads the details of a server's gRPC errors. It stands apart from package protocol, which state
// machines import, so that they compile without gRPC.
package errorinfo

import (
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/internal/protocol"
)

// Reason returns the reason and the metadata of a server's error, or nothing for another error.
func Reason(err error) (string, map[string]string) {
	if err == nil {
		return "", nil
	}
	for _, detail := range status.Convert(err).Details() {
		if info, is := detail.(*errdetails.ErrorInfo); is && info.GetDomain() == protocol.ErrorDomain {
			return info.GetReason(), info.GetMetadata()
		}
	}
	return "", nil
}
