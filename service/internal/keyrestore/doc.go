// Package keyrestore serves Cluster.Restore, which stores the keys of a backup one by one. The command line before
// 0.8.0 fills a new cluster that way. Later releases use the call only to add missing keys to an existing cluster.
//
// Clients must be kept out of a new cluster while it is being filled, because they would find keys missing, and could
// create those keys themselves. So the bootstrap leaves a [Record] of the expected backup on each initial member, and
// the member refuses clients until the restore has ended. One invariant makes that end visible:
//
//	Until the restore has ended, only the restore changes the store, by one revision for each item.
//
// So the restore has ended when the store's revision reaches the backup's number of items. Every member can tell that
// from its own store, and no message is needed that a member could miss.
package keyrestore
