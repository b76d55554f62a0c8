package datadir

import (
	"fmt"
	"path"
	"slices"
)

// The names of the files beside the log.
const (
	// History tells an old copy of a directory from the present one: see package oldcopy. It holds the directory's own
	// history, and what the server remembers of its peers' directories.
	History = "history.json"
	// Founders holds the addresses of the other initial members. The first leader writes the addresses into the log,
	// and from then on the log counts. Servers that all restart before need the file to find each other.
	Founders = "founders.json"
	// Owner names the kind of machine for which the log was begun. A log does not say which machine its commands are
	// for. The wrong one would ignore or misread them, and drop them with its first snapshot.
	Owner = "package"
	// Mismatch is left by a server that has stopped because its data differs from that of a majority. After a restart
	// the server serves no reads until it has applied that entry, and continues only if it has the majority's digest
	// then. That is so if memory was damaged, and not if the log or the snapshot is wrong.
	Mismatch = "differs"
	// Restore is in the directories of the initial members of a cluster that was created for a backup.
	Restore = "restore.json"
	// VotersJoined says that a cluster that has created itself has had enough voters. It takes writes from then on,
	// also while a member is being replaced.
	VotersJoined = "members-joined"
	// Removed is written by a server that others have told of its removal. Its own log may not show that.
	Removed = "removed"
	// HadRules is written by `driftless serve` when it runs with access rules, so that it notices the loss of its setting.
	HadRules = "had-access-rules"
	// Events holds the changes that a server remembered for watchers when it was closed. Snapshots don't hold them, so
	// after a rolling restart no server would.
	Events = "events"
	// FirstState is a backup of what the machine held at its first start. It is written only if the cluster's snapshot
	// replaces data that may be different.
	FirstState = "first-state.backup"
	// Spool holds a database while a snapshot is taken in a format that must begin with its length.
	Spool = "spool"

	// JournalPrefix begins the names of the flight recorder's files.
	JournalPrefix = "journal-"
	// IncidentPrefix is that of journals that are kept for longer. An empty one marks the journal of its number for that.
	IncidentPrefix = "incident-"
	// SummaryPrefix is that of the recorder's summaries: see package recording.
	SummaryPrefix = "summary-"
)

// A durability says how a file is written.
type durability string

const (
	byTheLog durability = "by the log"
	replaced durability = "replaced"
	inPlace  durability = "in place"
	unsynced durability = "unsynced"
	growing  durability = "growing"
)

// A row describes a kind of file. A test keeps docs/internals/wal.md equal to these texts.
type row struct {
	pattern    string // for [path.Match]
	format     string
	durability durability
	belongsTo  string // and how a file that an earlier member has left is told apart
	ifAbsent   string
	ifDamaged  string
}

var table = []row{
	{
		pattern: "identity", format: "the cluster and the member", durability: byTheLog,
		belongsTo: "the member it names",
		ifAbsent:  "written again from the log", ifDamaged: "written again from the log",
	},
	{
		pattern: "log-*", format: "a segment of the log, 64 MiB by default", durability: byTheLog,
		belongsTo: "the member it names",
		ifAbsent:  "the start is refused, unless the store is empty",
		ifDamaged: "repaired from peers, or the start is refused",
	},
	{
		pattern: "snapshot-*", format: "a snapshot's bytes", durability: byTheLog,
		belongsTo: "the log, which describes it",
		ifAbsent:  "the start is refused; a running server stops", ifDamaged: "as if absent",
	},
	{
		pattern: "temporary-*", format: "an incomplete file", durability: byTheLog,
		belongsTo: "the process; removed at the next start",
		ifAbsent:  "normal", ifDamaged: "never read",
	},
	{
		pattern: "lock", format: "empty", durability: byTheLog,
		belongsTo: "the process that has locked it",
		ifAbsent:  "created", ifDamaged: "never read",
	},
	{
		pattern: History, format: "starts and peers' progress: two halves of JSON with CRC-32", durability: inPlace,
		belongsTo: "the member it names",
		ifAbsent:  "a new history begins, without memory of peers",
		ifDamaged: "the other half counts; without one, a warning, and as if absent",
	},
	{
		pattern: Founders, format: "addresses of the initial members: JSON", durability: replaced,
		belongsTo: "the directory; the log overrides it",
		ifAbsent:  "addresses come from the log and the settings", ifDamaged: "a warning, and as if absent",
	},
	{
		pattern: Owner, format: "the kind of state machine: one word", durability: replaced,
		belongsTo: "the log; rewritten for a new one",
		ifAbsent:  "taken for a log from before this file existed, which `Config.Machine` refuses", ifDamaged: "as if absent",
	},
	{
		pattern: Mismatch, format: "an index and the majority's digest: binary", durability: replaced,
		belongsTo: "the log; removed if there is none",
		ifAbsent:  "the data is not in doubt", ifDamaged: "as if absent; a wrong digest stops the server",
	},
	{
		pattern: Restore, format: "the backup to wait for: JSON with CRC-32", durability: replaced,
		belongsTo: "the cluster it names",
		ifAbsent:  "clients wait for no restore", ifDamaged: "the start is refused",
	},
	{
		pattern: VotersJoined, format: "empty", durability: replaced,
		belongsTo: "the log; removed if there is none",
		ifAbsent:  "with `Config.Members`, writes wait for three voters, or all", ifDamaged: "never read",
	},
	{
		pattern: Removed, format: "the identity of a removed server: text", durability: replaced,
		belongsTo: "the member it names",
		ifAbsent:  "a recovery may not warn of the removal", ifDamaged: "as if absent",
	},
	{
		pattern: HadRules, format: "empty", durability: replaced,
		belongsTo: "the user, who may remove it",
		ifAbsent:  "a start without access rules gives no notice", ifDamaged: "never read",
	},
	{
		pattern: Events, format: "recent changes for watchers: protobuf with CRC-32", durability: replaced,
		belongsTo: "the cluster it names, and the other files as they were",
		ifAbsent:  "watchers may have to read again", ifDamaged: "as if absent",
	},
	{
		pattern: FirstState, format: "a backup of data that the cluster's state has replaced", durability: growing,
		belongsTo: "the user, who may remove it",
		ifAbsent:  "normal", ifDamaged: "never read",
	},
	{
		pattern: Spool, format: "a database on its way into a snapshot, below feature level 3", durability: unsynced,
		belongsTo: "the running server",
		ifAbsent:  "normal", ifDamaged: "removed at the start",
	},
	{
		pattern: JournalPrefix + "*", format: "the flight recorder's inputs of the core", durability: unsynced,
		belongsTo: "the member it names",
		ifAbsent:  "less can be replayed", ifDamaged: "less can be replayed",
	},
	{
		pattern: IncidentPrefix + "*", format: "a journal from around an incident, or empty", durability: unsynced,
		belongsTo: "the member it names",
		ifAbsent:  "a report lacks the incident's messages", ifDamaged: "as if absent",
	},
	{
		pattern: SummaryPrefix + "*", format: "what the server has seen: JSON Lines, later with gzip", durability: growing,
		belongsTo: "the member it names",
		ifAbsent:  "less can be explained", ifDamaged: "damaged lines are skipped",
	},
}

// checkWritten returns an error unless the table has a file written in one of some ways.
func checkWritten(name string, ways ...durability) error {
	for i := range table {
		if matches, _ := path.Match(table[i].pattern, name); matches && slices.Contains(ways, table[i].durability) {
			return nil
		}
	}
	return fmt.Errorf("datadir: the table has no file %q with a durability among %q", name, ways)
}
