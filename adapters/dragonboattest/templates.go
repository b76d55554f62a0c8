package dragonboattest

import "github.com/driftless-raft/driftless/adapters/internal/harness"

var imports = map[string]string{"sm": "github.com/lni/dragonboat/v4/statemachine"}

var regularLibrary = harness.Library{
	Apply: "Update", Snapshot: "SaveSnapshot", Persist: "SaveSnapshot", Restore: "RecoverFromSnapshot",
	Lends:   "Entry.Cmd",
	Imports: imports,
	Code: `{{define "apply"}}{{$e := index .Entries 0}}
		{{if .Lent}}command{{.Number}} := {{bytes $e.Data}}{{end}}
		{{with .Into}}{{.}}, err :={{else}}_, err ={{end}} {{.Machine}}.Update(sm.Entry{Index: {{$e.Index}}, Cmd: {{if .Lent}}command{{.Number}}{{else}}{{bytes $e.Data}}{{end}}})
		check(err)
		{{if .Lent}}clear(command{{.Number}}){{end}}
	{{end}}
	{{define "snapshot"}}{{end}}
	{{define "persist"}}
		var saved{{.Snapshot}} bytes.Buffer
		check({{.Machine}}.SaveSnapshot(&saved{{.Snapshot}}, nil, nil))
	{{end}}` + restoreCode,
}

var concurrentLibrary = harness.Library{
	Apply: "Update", Snapshot: "PrepareSnapshot", Persist: "SaveSnapshot", Restore: "RecoverFromSnapshot",
	Lends:   "the slice of entries",
	Batches: true, LatePersist: true, ConcurrentReads: true,
	Imports: imports,
	Code: batchCode + restoreCode + `{{define "snapshot"}}
		prepared{{.Snapshot}}, err := {{.Machine}}.PrepareSnapshot()
		check(err)
	{{end}}
	{{define "persist"}}
		var saved{{.Snapshot}} bytes.Buffer
		check({{.Machine}}.SaveSnapshot(prepared{{.Snapshot}}, &saved{{.Snapshot}}, nil, nil))
	{{end}}`,
}

var onDiskLibrary = harness.Library{
	Apply: "Update", Snapshot: "PrepareSnapshot", Persist: "SaveSnapshot", Restore: "RecoverFromSnapshot", Open: "Open",
	Lends:   "the slice of entries",
	Batches: true, LatePersist: true, ConcurrentReads: true, OnDisk: true,
	Imports: imports,
	Code: batchCode + `{{define "snapshot"}}
		check({{.Machine}}.Sync())
		prepared{{.Snapshot}}, err := {{.Machine}}.PrepareSnapshot()
		check(err)
	{{end}}
	{{define "persist"}}
		var saved{{.Snapshot}} bytes.Buffer
		check({{.Machine}}.SaveSnapshot(prepared{{.Snapshot}}, &saved{{.Snapshot}}, nil))
	{{end}}
	{{define "restore"}}
		check({{.Machine}}.RecoverFromSnapshot(bytes.NewReader(saved{{.Snapshot}}.Bytes()), nil))
		check({{.Machine}}.Sync())
	{{end}}
	{{define "open"}}
		opened, err = {{.Machine}}.Open(nil)
		check(err)
		if {{if .Low}}opened < {{.Low}} || {{end}}opened > {{.High}} {
			t.Fatalf("Open returned %d", opened)
		}
	{{end}}
	{{define "close"}}
		check({{.Machine}}.Close())
	{{end}}`,
}

const (
	restoreCode = `{{define "restore"}}
		check({{.Machine}}.RecoverFromSnapshot(bytes.NewReader(saved{{.Snapshot}}.Bytes()), nil, nil))
	{{end}}`

	batchCode = `{{define "apply"}}
		entries{{.Number}} := []sm.Entry{ {{range .Entries}}{Index: {{.Index}}, Cmd: {{bytes .Data}}}, {{end}} }
		{{if or .Into .Failed}}updated{{.Number}}, err :={{else}}_, err ={{end}} {{.Machine}}.Update(entries{{.Number}})
		check(err)
		{{if .Into}}{{.Into}} := updated{{.Number}}[{{.At}}].Result{{end}}
		{{if .Failed}}
			if len(updated{{.Number}}) != {{len .Entries}} {
				t.Fatalf("%d results", len(updated{{.Number}}))
			}
		{{end}}
		{{if .Lent}}clear(entries{{.Number}}){{end}}
	{{end}}`
)
