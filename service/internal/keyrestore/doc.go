// Package keyrestore serves Cluster.Restore, which puts the keys of a backup one by one. Commands before 0.8.0 fill a
// new cluster that way, and later ones only add missing keys.
//
// Clients are kept from a cluster that is being filled, since they would find keys missing, and could create them.
// Until its end only the restore changes the store, by one revision for each item. So every member can tell the end
// from its own store, and no message is needed that one of them could miss.
package keyrestore
