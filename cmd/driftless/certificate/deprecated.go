package certificate

import "crypto/tls"

// Keeper is the name of [Reloader] in release 0.6.0.
//
// Deprecated: use Reloader.
type Keeper = Reloader

// Asking is the name of [Reloader.ClientConfig] in release 0.6.0.
//
// Deprecated: use ClientConfig.
func (k *Reloader) Asking() *tls.Config { return k.ClientConfig() }

// Serving is the name of [Reloader.ServerConfig] in release 0.6.0.
//
// Deprecated: use ServerConfig.
func (k *Reloader) Serving() *tls.Config { return k.ServerConfig() }

// Between is the name of [Reloader.PeerConfig] in release 0.6.0.
//
// Deprecated: use PeerConfig.
func (k *Reloader) Between() *tls.Config { return k.PeerConfig() }
