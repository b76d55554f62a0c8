// Package plainhttp serves plain HTTP where it is not the API: on the ports for probes, metrics and pages, and when a
// request has reached a TLS port by mistake. It also checks the Host header of every plaintext request.
package plainhttp

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
)

// requestStarts are the first five bytes of HTTP/1 requests, which is all that a failed handshake reports. Plaintext
// gRPC clients and peers begin differently, and get no response because they could not parse it.
var requestStarts = []string{"GET /", "HEAD ", "POST ", "PUT /", "DELET", "PATCH", "OPTIO"}

// lingerTime is how long a client has to finish its request and to read the response.
const lingerTime = time.Second

// Reject sends status 400 in the format of the API's errors if the error is that of a TLS handshake which has received
// a plain HTTP request. Without a response, curl and browsers report only an empty reply, which does not tell their user
// that the port requires TLS. The message must be printable ASCII. The caller closes the connection afterwards.
func Reject(handshakeErr error, message string) {
	failure, _ := errors.AsType[tls.RecordHeaderError](handshakeErr)
	connection := failure.Conn
	if connection == nil || !slices.Contains(requestStarts, string(failure.RecordHeader[:])) {
		return
	}
	body := fmt.Sprintf(`{"error":{"code":"InvalidArgument","reason":%q,"message":%q}}`+"\n", protocol.BadRequest, message)
	// Errors are ignored from here on, because the connection has failed already.
	_ = connection.SetDeadline(time.Now().Add(lingerTime))
	_, _ = fmt.Fprintf(connection, "HTTP/1.1 400 Bad Request\r\nContent-Type: application/json\r\n"+
		"Content-Length: %d\r\nConnection: close\r\n\r\n%s", len(body), body)
	// Closing a socket with unread data resets the connection, and the client may then lose the response.
	_, _ = io.Copy(io.Discard, connection)
}
