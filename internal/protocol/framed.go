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

// Custom marks a [Framed] machine that wraps a program's own, and so is not the key-value store.
type Custom struct{ Framed }

func (Custom) custom() {}

// IsCustom reports whether a value embeds [Custom].
func IsCustom(value any) bool {
	_, is := value.(interface{ custom() })
	return is
}
