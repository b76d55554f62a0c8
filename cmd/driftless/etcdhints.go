package main

import "regexp"

// hints point users from etcd's commands and flags to the Driftless equivalents. Each pattern is matched against the
// recognized command followed by kong's error.
var hints = []struct{ pattern, text string }{
	{
		`^driftless: unexpected argument (snapshot|backup|restore)(,|$)|^driftless cluster snapshot: unexpected argument`,
		"'driftless cluster backup FILE' writes a backup, and 'driftless cluster restore FILE' restores one.",
	},
	{`^driftless( cluster)?: unexpected argument (member|endpoint)(,|$)`, "'driftless cluster status' shows the members and their health; 'driftless help cluster' lists how to change them."},
	{`^driftless( cluster)?: unexpected argument move-leader(,|$)`, "'driftless cluster transfer' transfers leadership."},
	{
		`^driftless( (kv|cluster|context|bench).*)?: unknown flag --(endpoints?|address|servers?|host|cacert|cert)(,|$)`,
		"'driftless context add NAME HOST:PORT --ca FILE --certificate FILE' saves addresses and certificates for all commands.",
	},
	{`^driftless kv (get|list): unknown flag --prefix(,|$)`, "'driftless kv list PREFIX' prints the keys that have a prefix."},
	{
		`^driftless kv put: unknown flag --(lease|ignore-lease)(,|$)`,
		"Keys have their own TTL instead of a lease: use --ttl, as in 'driftless kv put KEY VALUE --ttl 10s'.",
	},
	{
		`^driftless( kv)?: unexpected argument lease(,|$)`,
		"Keys have their own TTL: 'driftless kv put KEY VALUE --ttl 10s' sets it, and 'driftless kv renew KEY' restarts it.",
	},
	{
		`^driftless kv watch: unknown flag --prefix(,|$)`,
		"The argument is a prefix by default: use 'driftless kv watch PREFIX', or add --exact for one key.",
	},
	{
		`^driftless kv watch: unknown flag --rev(,|$)`,
		"--after REVISION resumes a watch. It excludes that revision, so pass one less than for --rev.",
	},
	{
		`^driftless kv (get|list): unknown flag --rev(,|$)`,
		"Reads return only current values. 'driftless kv watch PREFIX --after REVISION' replays recent changes.",
	},
	{
		`^driftless kv (get|list): unknown flag --keys-only(,|$)`,
		"'driftless kv list PREFIX --keys' prints keys without their values.",
	},
	{
		`^driftless kv (get|list): unknown flag --count-only(,|$)`,
		"'driftless kv list PREFIX --keys | wc -l' counts the keys that have a prefix.",
	},
	{
		`^driftless kv (get|list): unknown flag --limit(,|$)`,
		"'driftless kv list PREFIX | head -n 10' prints the first ten keys that have a prefix.",
	},
	{
		`^driftless kv (put|del): unknown flag --prev-kv(,|$)`,
		"Writes don't return the previous value. Read it first with 'driftless kv get KEY --json', " +
			"and pass its revision to 'kv cas' or 'kv del --revision'.",
	},
	{
		`^driftless kv watch: unknown flag --prev-kv(,|$)`,
		"Watches deliver only new values. 'driftless kv list PREFIX --watch' prints the current values before the changes.",
	},
	{
		`^driftless kv (get|list): unknown flag --(order|sort-by)(,|$)`,
		"'driftless kv list PREFIX' always sorts by key, in ascending order.",
	},
	{
		`^driftless kv get: unknown flag --print-value-only(,|$)`,
		"'driftless kv get KEY' already prints only the value.",
	},
	{
		`^driftless kv (get|list): unknown flag --consistency(,|$)`,
		"Reads are linearizable by default. --stale 0 allows a stale read from any server.",
	},
	{
		`^driftless: unexpected argument elect(,|$)`,
		"For leader election, run each candidate with 'driftless lock NAME -- COMMAND'.",
	},
	{
		`^driftless( cluster)?: unexpected argument (compact|compaction|defrag)(,|$)`,
		"Log compaction is automatic, and there is nothing to defragment. 'driftless cluster snapshot' compacts now.",
	},
	{
		`^driftless: unexpected argument (auth|user|role)(,|$)`,
		"Clients authenticate with certificates, and 'driftless serve --access FILE' sets their access rules (ACLs).",
	},
	{`: unknown flag (-w|--write-out)(,|$)`, "--json after the command prints JSON."},
	{`^driftless lock: unknown flag`, "If the flag is meant for the command, " + lockAdvice + "."},
	{`^driftless lock: unexpected argument`, "To pass all arguments to the command, " + lockAdvice + "."},
	{`: unknown flag --data-dir(,|$)`, "'driftless serve --directory DIR' sets the data directory."},
}

// hintFor returns a line of advice for a usage error, or "".
func hintFor(command string, err error) string {
	for _, hint := range hints {
		if regexp.MustCompile(hint.pattern).MatchString(command + ": " + err.Error()) {
			return hint.text + "\n"
		}
	}
	return ""
}
