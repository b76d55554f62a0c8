package raft

// Slots is the name of [MemberSet] in release 0.6.0.
//
// Deprecated: use MemberSet.
type Slots = MemberSet

// WriteAdopt is the name of [WriteInstallKeepLog] in release 0.6.0.
//
// Deprecated: use WriteInstallKeepLog.
const WriteAdopt = WriteInstallKeepLog

// Fetch is the name of [FetchEntry] in release 0.6.0.
//
// Deprecated: use FetchEntry.
const Fetch = FetchEntry

// FetchReply is the name of [FetchEntryReply] in release 0.6.0.
//
// Deprecated: use FetchEntryReply.
const FetchReply = FetchEntryReply

// Checked is the name of [SnapshotChecked] in release 0.6.0.
//
// Deprecated: use SnapshotChecked.
const Checked = SnapshotChecked

// Sent is the name of [EntriesSent] in release 0.6.0.
//
// Deprecated: use EntriesSent.
const Sent = EntriesSent

// MaxRuns is the name of [MaxTermRuns] in release 0.6.0.
//
// Deprecated: use MaxTermRuns.
const MaxRuns = MaxTermRuns

// TooManyRuns is the name of [TooManyTermRuns] in release 0.6.0.
//
// Deprecated: use TooManyTermRuns.
const TooManyRuns = TooManyTermRuns

// Everybody is the name of [Configuration.AllMembers] in release 0.6.0.
//
// Deprecated: use AllMembers.
func (c *Configuration) Everybody() MemberSet { return c.AllMembers() }
