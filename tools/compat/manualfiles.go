package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/driftless-raft/driftless/cmd/driftless/certificate"
)

// manualFiles holds the files that the manual's commands expect to exist. The backup, the tape (a recorded simulator
// run) and the data directories were written by the release's own code.
type manualFiles struct {
	program      string // the path of the released binary
	settings     string // the text of the configuration file that the manual shows
	backup, tape []byte
	directories  []string // the data directories of three stopped servers
}

func (comp *comparison) writeManualFiles(ctx context.Context, settings string) (_ *manualFiles, err error) {
	s, err := newSetup(filepath.Join(comp.folder, "manual", "files"), comp.old.program)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s.cluster.Close()) }()
	if err := s.prepare(ctx, &plan{members: []int{1, 2, 3}, before: "kv put saved yes"}); err != nil {
		return nil, err
	}
	if err := s.mustRun(ctx, "cluster backup saved.backup"); err != nil {
		return nil, err
	}
	f := &manualFiles{program: comp.old.program, settings: settings}
	for _, m := range s.cluster.members[:3] {
		if err := m.Stop(ctx); err != nil {
			return nil, err
		}
		f.directories = append(f.directories, m.Directory)
	}
	if f.backup, err = os.ReadFile(filepath.Join(s.home, "saved.backup")); err != nil {
		return nil, err
	}
	// Generating a tape with 'driftless sim' would need a seed that fails, so use the sample tape that is stored for
	// the release.
	f.tape, err = readCompressed(filepath.Join(comp.new.source, "internal/checks/released/testdata", comp.old.name, "played.tape.gz"))
	return f, err
}

func readCompressed(name string) ([]byte, error) {
	packed, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	from, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(from)
}

var nodeDirectory = regexp.MustCompile(`^node-[1-3]/$`)

// readsBackup matches the first words of a command line if the last of those words names a backup file that the command
// reads, as in "driftless cluster restore a.backup".
var readsBackup = regexp.MustCompile(` (restore|inspect|export --backup) [^-\s]\S*$`)

// provide creates the files that a command line reads, at the paths that the line names.
func (f *manualFiles) provide(s *setup, line string) (err error) {
	words := strings.Fields(line)
	for i, word := range words[1:] {
		switch path, previous := filepath.Join(s.home, strings.TrimPrefix(word, s.home)), words[i]; {
		case strings.HasSuffix(word, ".tape") || word == "TAPE":
			err = writeFile(path, f.tape)
		case readsBackup.MatchString(strings.Join(words[:i+2], " ")):
			err = writeFile(path, f.backup)
		case strings.HasSuffix(word, ".jsonl"):
			err = writeFile(path, []byte(`{"key":"imported","value":"yes","revision":7}`+"\n"))
		case word == "etcd.json":
			err = writeFile(path, []byte(`{"header":{"revision":7},"kvs":[{"key":"aw==","value":"dg=="}],"count":1}`+"\n"))
		case word == "./serve":
			err = linkProgram("true", path)
		case previous == "recover" && word != "--help", word == "DIRECTORY":
			err = os.CopyFS(path, os.DirFS(f.directories[0]))
		case strings.HasPrefix(word, "./driftless-"), word == "./old-driftless":
			err = os.Symlink(f.program, path)
		case nodeDirectory.MatchString(word):
			err = os.CopyFS(path, os.DirFS(f.directories[word[len("node-")]-'1']))
		case previous == "disk" && !strings.HasPrefix(word, "-"), previous == "backup" && strings.HasSuffix(word, "/"):
			err = os.MkdirAll(path, 0o700)
		case strings.HasSuffix(word, "driftless.yaml"):
			err = f.writeSettings(s, path, strings.Contains(line, "--join"))
		}
		if err != nil {
			return err
		}
	}
	return s.writeCertificates(s.home, line)
}

// writeSettings writes the manual's configuration file, and the files that it refers to. The file configures server 1.
// If joins is true, it gets the addresses of server 4 instead.
func (f *manualFiles) writeSettings(s *setup, path string, joins bool) error {
	text, err := relocate(f.settings, s.cluster.Subnet, s.home)
	if err != nil {
		return err
	}
	if joins {
		text = strings.ReplaceAll(text, s.cluster.Subnet+".1:", s.cluster.Subnet+".4:")
	}
	if strings.Contains(text, "access: access.txt") {
		err = writeFile(filepath.Join(filepath.Dir(path), "access.txt"), []byte("shop write shop/\n"))
	}
	return errors.Join(err, writeFile(path, []byte(text)), s.writeCertificates(filepath.Dir(path), text))
}

var certificateName = regexp.MustCompile(`[\w/-]+\.(pem|key)\b`)

// writeCertificates writes each certificate and key file that a text names. A file's name determines whether it is for
// peers or for clients, and whether it holds the CA's certificate.
func (s *setup) writeCertificates(folder, text string) (err error) {
	var hosts []string
	for _, m := range s.cluster.members {
		hosts = append(hosts, s.cluster.Host(m.Number))
	}
	for _, name := range certificateName.FindAllString(text, -1) {
		of := "clients"
		if strings.HasPrefix(name, "peer") {
			of = "peers"
		}
		if s.certificates[of] == nil {
			authority, err := certificate.NewAuthority(of)
			if err != nil {
				return err
			}
			if s.certificates[of], err = authority.Issue("admin", hosts...); err != nil {
				return err
			}
			s.certificates[of+" ca"] = authority.PEM()
		}
		if strings.HasSuffix(name, "ca.pem") {
			of += " ca"
		}
		err = errors.Join(err, writeFile(filepath.Join(folder, name), s.certificates[of]))
	}
	return err
}

func writeFile(path string, content []byte) error {
	return errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600))
}
