package trace

// Narrator is the name of [Describer] in release 0.6.0.
//
// Deprecated: use Describer.
type Narrator = Describer

// Foreign is the name of [WrongFormat] in release 0.6.0.
//
// Deprecated: use WrongFormat.
const Foreign = WrongFormat

// Account is the name of [Event.Description] in release 0.6.0.
//
// Deprecated: use Description.
func (e *Event) Account() string { return e.Description() }

// Tell is the name of [Describer.Describe] in release 0.6.0.
//
// Deprecated: use Describe.
func (n *Describer) Tell(e *Event) { n.Describe(e) }

// Tell is the name of [Lines.WriteEvent] in release 0.6.0.
//
// Deprecated: use WriteEvent.
func (l *Lines) Tell(e *Event) { l.WriteEvent(e) }
