package statemachine

// Foreign is the name of [WrongFormat] in release 0.6.0.
//
// Deprecated: use WrongFormat.
const Foreign = WrongFormat
