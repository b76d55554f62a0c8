package main

import "regexp"

// hints lead from the commands and flags of etcd to ours. A pattern matches the recognized command and kong's error.
var hints = []struct{ pattern, text string }{
	{
		`^driftless: unexpected argument (snapshot|backup|restore)(,|$)|^driftless cluster snapshot: unexpected argument`,
		"'driftless cluster backup FILE' writes a backup, and 'driftless cluster restore FILE' restores one.",
	},
	{`^driftless( cluster)?: unexpected argument (member|endpoint)(,|$)`, "'driftless cluster status' shows the members and their health; 'driftless help cluster' lists how to change them."},
	{`^driftless( cluster)?: unexpected argument move-leader(,|$)`, "'driftless cluster transfer' moves the leadership."},
	{
		`^driftless( (kv|cluster|context|bench).*)?: unknown flag --(endpoints|cacert|cert)(,|$)`,
		"'driftless context add NAME HOST:PORT --ca FILE --certificate FILE' saves addresses and certificates for all commands.",
	},
	{`^driftless kv (get|list): unknown flag --prefix(,|$)`, "'driftless kv list PREFIX' prints the keys that have a prefix."},
	{`: unknown flag (-w|--write-out)(,|$)`, "--json after the command prints JSON."},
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
