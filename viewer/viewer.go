// Package viewer displays recordings in a web browser. A [Report] bundles the viewer and its recordings into a
// single file, which you can open without a server or a network connection. The viewer itself is a web page made of
// plain ES modules, whose source is in viewer/page.
//
// Stable: programs that use this package keep working in every later release.
package viewer

import (
	"compress/gzip"
	"embed"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"io"
	"io/fs"
	"strings"

	"github.com/driftless-raft/driftless/trace"
)

//go:embed page console
var files embed.FS

// Console is the page of a live cluster, in the folder console, beside the modules that it
// shares with reports, in the folder page. The program that serves them also answers these requests:
// console/cluster.json, console/incidents.json, and console/recording with a trace.
func Console() fs.FS { return files }

// Files are the page and its modules.
func Files() fs.FS {
	page, err := fs.Sub(files, "page")
	if err != nil {
		panic(err) // it is embedded above
	}
	return page
}

// A Report is a page with recordings in it. It is about the first; the others can be looked
// at beside it. Its zero value is ready.
type Report struct {
	Title      string // of the page
	incidents  any
	recordings []*Recording
}

// SetIncidents has the report begin with a timeline and incidents, in the form that page/incidents.js describes.
func (r *Report) SetIncidents(page any) { r.incidents = page }

// A Recording is a trace that is being written into a report.
type Recording struct {
	role, title string
	packed      strings.Builder
	text        io.WriteCloser // into packed
	zip         *gzip.Writer   // into text
	lines       *trace.Lines   // into zip
	describer   trace.Describer
}

// Near is the role of a recording of the nearest run in which no rule breaks.
const Near = "near"

// Record starts a recording, labelled with the heading's title. The role gives
// its relation to the first recording, such as [Near].
func (r *Report) Record(role string, h trace.Heading) *Recording {
	recording := &Recording{role: role, title: h.Title}
	recording.text = base64.NewEncoder(base64.StdEncoding, &recording.packed)
	recording.zip = gzip.NewWriter(recording.text)
	recording.lines = trace.NewLines(recording.zip, h)
	r.recordings = append(r.recordings, recording)
	return recording
}

// Add adds the next event, and fills in its Story.
func (r *Recording) Add(e *trace.Event) {
	r.describer.Describe(e)
	r.lines.WriteEvent(e)
}

// close flushes the recording.
func (r *Recording) close() error {
	return errors.Join(r.lines.Close(), r.zip.Close(), r.text.Close())
}

// Write ends the recordings and writes the page.
func (r *Report) Write(out io.Writer) error {
	page, err := assemble(r.Title)
	if err != nil {
		return err
	}
	// The recordings come last, so that a truncated page can still report the
	// damage.
	before, after, _ := strings.Cut(page, "</body>")
	if r.incidents != nil {
		text, err := json.Marshal(r.incidents) // It escapes what could end the element.
		if err != nil {
			return err
		}
		before += `<script type="application/json" id="history">` + string(text) + "</script>\n"
	}
	if _, err := io.WriteString(out, before); err != nil {
		return err
	}
	for _, recording := range r.recordings {
		if err := recording.close(); err != nil {
			return err
		}
		_, err := fmt.Fprintf(out, "<script type=\"application/gzip\" data-recording=%q title=\"%s\">%s</script>\n",
			recording.role, html.EscapeString(recording.title), recording.packed.String())
		if err != nil {
			return err
		}
	}
	_, err = io.WriteString(out, "</body>"+after)
	return err
}
