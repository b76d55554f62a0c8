package main

import (
	"fmt"
	"regexp"
	"strings"
)

// A plan describes the setup that some command lines of the manual need, or says why those lines can't run here.
type plan struct {
	pattern string // a regular expression that selects the lines
	notRun  string // if not empty, the reason why the lines can't run

	members []int  // the servers that form a cluster, into which the keys name and nation are written
	empty   []int  // the servers that are running but belong to no cluster
	lost    int    // a member that is killed and loses its data, or 0
	before  string // commands to run first, separated by "; ", in which $1 is the pattern's first group
	up      bool   // whether 'driftless up' is running
	secure  bool   // whether servers and clients use mutual TLS

	flags string // flags to append to the line, mostly to shorten a long run
	lines int    // if not 0, the command is interrupted after this many lines of output
}

// plans lists the plans, and the first plan that matches a line applies. If a line needs a setup that its plan lacks,
// the line already fails with the released binary, and the check ends with an error instead of a verdict.
var plans = []plan{
	{pattern: `--help$`},
	{pattern: `^driftless (kv (put|get|del|cas)|context (add|use|remove)|config check|completion|replay|explain|serve|` +
		`certificates|cluster (bootstrap|add|replace|promote|remove|backup|restore|recover|rollout))$`, notRun: incomplete},
	{pattern: `^driftless (kv get --stale 0|cluster backup --from|kv del --prefix|config check --strict)$`, notRun: incomplete},
	{pattern: `^driftless (kv (transact|renew|import|diff|revert|put --ttl|export --backup)|lock)$`, notRun: incomplete},
	{pattern: `^driftless cluster( inspect| bootstrap --once)?$`, notRun: incomplete},
	{pattern: `^driftless (playground|soak)`, notRun: "they take minutes; only their words are checked"},
	{pattern: `^driftless check ports`, notRun: "they use fixed ports, and the check local runs them"},

	{pattern: `^driftless up`, flags: "--json --port={port}", lines: 1},
	{pattern: `^driftless stop`, up: true},
	{pattern: `^driftless sim .*--for`, flags: "--for=100ms"},
	{pattern: `^driftless sim`, flags: "--seeds=1-2"},
	{pattern: `^driftless explain --seed \d+-`, flags: "--seed=1-2"},
	{pattern: `^driftless explore .*--strategy`, flags: "--walks=2"},
	{pattern: `^driftless explore`, flags: "--nodes=2 --elections=1"},
	{pattern: `^driftless check disk`, flags: "--for=50ms"},
	{pattern: `^driftless certificates (--dir \$CERTS )?--renew`, before: "certificates --client admin"},
	{pattern: `^driftless context use (prod|NAME)$`, before: "context add $1 {1}"},
	{pattern: `^driftless explain --cluster`, members: []int{1}},
	{pattern: `^driftless explain (\S+\.tar)$`, members: []int{1}, before: "explain --cluster --save $1"},

	{pattern: `^driftless serve .*--replace`, members: []int{1, 2, 3}, lost: 2, secure: true},
	{pattern: `^driftless serve .*--join`, members: []int{1}, secure: true},
	{pattern: `^driftless .*(driftless\.yaml|\.pem)`, secure: true},
	{pattern: `^driftless cluster (bootstrap|restore|recover) .*3=`, empty: []int{1, 2, 3}},
	{pattern: `^driftless cluster (bootstrap|restore FILE ID=)`, empty: []int{1}},
	{pattern: `^driftless cluster add ID=`, members: []int{1}, empty: []int{2}},
	{pattern: `^driftless cluster add`, members: []int{1}, empty: []int{4}},
	{pattern: `^driftless cluster replace 4=`, members: []int{1, 2, 4}, lost: 4, empty: []int{4}},
	{pattern: `^driftless cluster replace`, members: []int{1, 2, 3}, lost: 2, empty: []int{2, 4, 5}},
	{pattern: `^driftless cluster promote`, members: []int{1}, empty: []int{2}, before: "cluster add 2={2} --learner"},
	{pattern: `^driftless cluster remove 3`, members: []int{1, 2, 3}},
	{pattern: `^driftless cluster remove`, members: []int{1, 2, 4, 5}},
	{pattern: `^driftless cluster (transfer|backup .*--from)`, members: []int{1, 2}},
	{pattern: `^driftless cluster (recover|inspect)`},
	{pattern: `^driftless kv diff (\S+)`, members: []int{1}, before: "cluster backup $1"},
	{pattern: `^driftless kv revert (\S+)`, members: []int{1}, before: "kv put db/a 1; cluster backup $1; kv del db/a"},
	{pattern: `^driftless kv get (\S+) --context (\w+)$`, members: []int{1}, before: "kv put $1 1; context add $2 {1}"},
	{pattern: `^driftless kv del --prefix (\S+)`, members: []int{1}, before: "kv put ${1}a 1", flags: "--yes"},
	{pattern: `^driftless kv renew (\S+)`, members: []int{1}, before: "kv put $1 1 --ttl 1h"},
	{pattern: `^driftless kv (?:get|del|cas) ((?:db|shop|services)/\S+|hello|primary|KEY|NAME)`, members: []int{1}, before: "kv put $1 1"},
	{pattern: `^driftless kv transact --if ([\w/]+)`, members: []int{1}, before: "kv put $1 1"},
	{pattern: `^driftless kv list (\S+) --watch`, members: []int{1}, before: "kv put ${1}a 1", lines: 1},
	{pattern: `^driftless kv list --watch`, members: []int{1}, lines: 2},
	{pattern: `^driftless lock .* sh -ec$`, members: []int{1}, flags: "true"}, // The command true replaces the quoted script.
	{pattern: `^driftless kv watch`, members: []int{1}, flags: "--after=0", lines: 2},
	{pattern: `^driftless bench`, members: []int{1}, flags: "--for=200ms"},
	{pattern: `^driftless (kv|cluster|lock) `, members: []int{1}},
	{pattern: `^driftless `},

	{pattern: `^curl --cacert .*/v1/keys/(shop/\w+)$`, members: []int{1, 2}, secure: true, before: "kv put $1 1"},
	{pattern: `^curl --cacert .*:7400/`, members: []int{1, 2}, secure: true},
	{pattern: `^curl \S+:7400/v1/keys/(hello)$`, members: []int{1}, before: "kv put $1 1"},
	{pattern: `^curl .*/v1/watch`, members: []int{1}, lines: 1},
	{pattern: `^curl .*(:7[45]00|ADMIN-ADDRESS)/`, members: []int{1}},
	{pattern: `^(curl|\./queue) `, notRun: "they need a program that the reader has written"},
	{pattern: `^(kubectl|helm|upgrade|docker|terraform|aws) `, notRun: "they need Kubernetes, Docker or a cloud"},
	{pattern: `^(\w+=\S+ )?(go|tinygo|\w+/\S+)( |$)`, notRun: "they build or test source code"},
}

const incomplete = "they name a command without its arguments; only their words are checked"

func planFor(line string) *plan {
	for i := range plans {
		pattern := regexp.MustCompile(plans[i].pattern)
		if groups := pattern.FindStringSubmatchIndex(line); groups != nil {
			p := plans[i]
			p.before = string(pattern.ExpandString(nil, p.before, line, groups))
			return &p
		}
	}
	return &plan{notRun: "they are commands of the shell or the system"}
}

// substitutions lists patterns and their replacements, which adapt the manual's hosts, absolute paths and placeholders to a
// test cluster. {net} stands for the cluster's subnet, and {home} for the user's home directory.
var substitutions = [][2]string{
	{`driftless-(\d)\.driftless-peers[\w.]*`, "{net}.$1"},
	{`10\.0\.\d\.(\d)`, "{net}.$1"},
	{`\b(127\.0\.0\.1|localhost|host):`, "{net}.1:"},
	{`(\d)=…`, "$1={net}.$1:7400"},
	{`restore FILE ID=HOST:PORT…`, "restore FILE 1={net}.1:7400"},
	{`HOST:PORT`, "{net}.2:7400"},
	{`ADMIN-ADDRESS`, "{net}.1:7500"},
	{`ADDRESS…`, "{net}.1:7400"},
	{`--(ca|certificate) FILE`, "--$1 $1.pem"},
	{`\$CERTS(\.old)?`, "certificates"},
	{`sh -c driftless .*`, "echo"}, // The script's quotes were stripped and driftless is not in PATH, so run echo instead.
	// [setup.bootstrap] writes two keys, so the key that a plan's commands write next has revision 3.
	{`(--if [\w/]+=|cas (?:db/host|KEY) )\S+`, "${1}3"},
	{`--revision N\b`, "--revision 3"},
	{`\bID\b`, "2"},
	{`\bCOMMAND\b`, "serve"},
	{`(replay|explain) FILE$`, "$1 TAPE"},
	{`config check FILE$`, "config check driftless.yaml"},
	{` /`, " {home}/"},
}

// address matches a URL or a host with a port, to which a command might connect.
var address = regexp.MustCompile(`\w+://\S*|[^\s=,]+:\d+`)

var ownAddress = regexp.MustCompile(`^(https?://)?\{net}\.`)

// relocate rewrites a command line or a configuration file to use the addresses in subnet and paths below home. It
// returns an error if any other address remains, so that no command from the manual contacts a real host.
func relocate(text, subnet, home string) (string, error) {
	for _, substitution := range substitutions {
		text = regexp.MustCompile(substitution[0]).ReplaceAllString(text, substitution[1])
	}
	for _, found := range address.FindAllString(text, -1) {
		if !ownAddress.MatchString(found) {
			return "", fmt.Errorf("%s is not on this machine: give it a place in tools/compat/manualplans.go", found)
		}
	}
	return strings.NewReplacer("{net}", subnet, "{home}", home).Replace(text), nil
}
