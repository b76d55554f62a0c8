package contract

// Releases is the name of [MixedVersions] in release 0.6.0.
//
// Deprecated: use MixedVersions.
const Releases = MixedVersions
