package main

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func TestEveryCommandOfAPageIsFoundOnce(t *testing.T) {
	page := strings.ReplaceAll(`Type ~kv list~ or ~driftless
version~, and set ~quota-bytes~.

~~~sh
go run ./cmd/driftless version  # again
sudo driftless serve \
	--directory data &
k cluster backup - >a.backup && curl 'host:7400/v1/keys?a=1&b=2' || echo rejected
cat a.backup |
	kubectl exec --stdin driftless-1 -- /driftless cluster restore -
~~~

~~~console
$ driftless kv get \
	name
driftless is its value
~~~

~~~text
driftless v1
~~~
`, "~", "`")
	m, err := readManual(fstest.MapFS{"README.md": {}, "docs/reference/cli.md": {Data: []byte(page)}})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, line := range m.lines {
		got = append(got, line.text)
	}
	want := []string{
		"driftless version", "driftless serve --directory data", "driftless cluster backup -",
		"curl host:7400/v1/keys?a=1&b=2", "echo rejected", "cat a.backup", "driftless cluster restore -",
		"driftless kv get name", "driftless kv list",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestAnExcerptDoesNotReplaceTheSettingsFile(t *testing.T) {
	const want = "  # driftless.yaml\n  directory: data\n"
	page := "  ```yaml\n" + want + "  ```\n```yaml\n# driftless.yaml\nid: 1\n```\n"
	m, err := readManual(fstest.MapFS{"README.md": {}, "docs/deploy.md": {Data: []byte(page)}})
	if err != nil || m.settings != want {
		t.Errorf("got %+v and %v, want the settings %q", m, err, want)
	}
}

func TestALineIsMovedToThisMachineOrRefused(t *testing.T) {
	for line, want := range map[string]string{
		"cluster recover /var/lib/d 1=10.0.1.1:7400 2=…": "cluster recover /home/var/lib/d 1=127.9.9.1:7400 2=127.9.9.2:7400",
		"serve --trace-collector http://127.0.0.1:4317":  "serve --trace-collector http://127.9.9.1:4317",
		"serve --join store.example:7400":                "",
		"serve --backup-to s3://bucket/prefix":           "",
	} {
		if got, err := relocate(line, "127.9.9", "/home"); got != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %q and %v, want %q", line, got, err, want)
		}
	}
}
