package protocol

// Framed marks the state machines of package service, whose commands begin with a header, and the requests that have
// that header: as part of the context of Propose, or of a call's user data. It is here so that packages server and
// service export nothing for it.
type Framed struct{}

func (Framed) framed() {}

// IsFramed reports whether a value embeds [Framed].
func IsFramed(value any) bool {
	_, is := value.(interface{ framed() })
	return is
}
