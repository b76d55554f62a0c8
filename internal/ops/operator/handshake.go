package operator

import (
	"regexp"

	"google.golang.org/grpc/status"
)

// handshakeProblems translate the errors of package x509. gRPC passes on only their text.
var handshakeProblems = []struct {
	pattern *regexp.Regexp
	words   string
}{
	{
		regexp.MustCompile(`x509: certificate has expired.* is after ([\w:+-]+)`),
		"the server's certificate or its CA expired at $1: renew it, as with 'driftless certificates --renew', and " +
			"copy the new files to the server; if the CA has expired, rotate the CA as in docs/operate/security.md",
	},
	{
		regexp.MustCompile(`x509: certificate has expired.* is before ([\w:+-]+)`),
		"the server's certificate is not valid before $1: check this machine's clock",
	},
	{
		regexp.MustCompile(`x509: certificate signed by unknown authority`),
		"the server's certificate is signed by an unknown CA: check the context's --ca, and run 'driftless config " +
			"check' on the server",
	},
	{
		regexp.MustCompile(`x509: certificate is valid for (.*?), not ([\w.:-]+)`),
		"the server's certificate is valid for $1, not $2: connect by a name in it, or give the server its own certificate",
	},
}

// HandshakeProblem returns the cause and its remedy if a server's certificate was refused, or else "".
func HandshakeProblem(err error) string {
	message := MessageOf(err)
	for _, known := range handshakeProblems {
		if match := known.pattern.FindStringSubmatchIndex(message); match != nil {
			return string(known.pattern.ExpandString(nil, known.words, message, match))
		}
	}
	return ""
}

// explainHandshake puts any [HandshakeProblem] in place of the message of a gRPC error.
func explainHandshake(err error) error {
	if problem := HandshakeProblem(err); problem != "" {
		return status.Error(status.Code(err), problem)
	}
	return err
}
