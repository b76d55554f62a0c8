package explore

// Alike is the name of [Options.Symmetric] in release 0.6.0.
//
// Deprecated: use Symmetric.
func (o *Options) Alike() bool { return o.Symmetric() }
