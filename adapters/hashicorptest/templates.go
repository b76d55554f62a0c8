package hashicorptest

// These are the templates for the generated regression test. See [harness.Library].
const (
	applyCode = `{{define "apply"}}{{$e := index .Entries 0}}
		{{with .Into}}{{.}} := {{end}}{{.Machine}}.Apply(&raft.Log{Index: {{$e.Index}}, Term: 1, Data: {{bytes $e.Data}}})
	{{end}}`

	batchCode = `{{define "apply"}}
		{{if .Into}}{{.Into}} := {{else if .Failed}}responses := {{end}}{{.Machine}}.ApplyBatch([]*raft.Log{
		{{range .Entries}}
			{{if .Command}}
				{Index: {{.Index}}, Term: 1, Data: {{bytes .Data}}},
			{{else}}
				{Index: {{.Index}}, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(
					raft.Configuration{Servers: []raft.Server{ {ID: "1", Address: "one:1"} }})},
			{{end}}
		{{end}}
		}){{if .Into}}[{{.At}}]{{end}}
		{{if .Failed}}
			if len(responses) != {{len .Entries}} {
				t.Fatalf("%d responses", len(responses))
			}
		{{end}}
	{{end}}`

	snapshotCode = `{{define "snapshot"}}
		snapshot{{.Snapshot}}, err := {{.Machine}}.Snapshot()
		check(err)
	{{end}}
	{{define "persist"}}
		store{{.Snapshot}} := raft.NewInmemSnapshotStore()
		sink{{.Snapshot}}, _ := store{{.Snapshot}}.Create(1, 1, 1, raft.Configuration{}, 0, nil)
		check(snapshot{{.Snapshot}}.Persist(sink{{.Snapshot}}))
		snapshot{{.Snapshot}}.Release()
	{{end}}
	{{define "restore"}}
		_, saved{{.Number}}, _ := store{{.Snapshot}}.Open(sink{{.Snapshot}}.ID())
		check({{.Machine}}.Restore(saved{{.Number}}))
	{{end}}`
)
