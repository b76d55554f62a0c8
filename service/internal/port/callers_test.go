package port

import (
	"crypto/tls"
	"net"
	"testing"

	"google.golang.org/grpc/credentials"
)

func TestGRPCLearnsOfTheHandshakeThatTheMuxHasMade(t *testing.T) {
	plain, _ := net.Pipe()
	secured := tls.Server(plain, &tls.Config{})
	for connection, want := range map[net.Conn]bool{
		&peekedConnection{Conn: plain}: false, secured: true, &peekedConnection{Conn: secured}: true,
	} {
		served, info, err := muxCredentials{}.ServerHandshake(connection)
		if _, is := info.(credentials.TLSInfo); is != want || served != connection || err != nil {
			t.Errorf("%T: got %T, %v, %v", connection, served, info, err)
		}
	}
}
