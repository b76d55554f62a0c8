package nor

// Place is the name of [Address] in release 0.6.0.
//
// Deprecated: use Address.
type Place = Address
