// Package viewer displays recordings in a web browser. A [Report] bundles the viewer and its recordings into a
// single file, which you can open without a server or a network connection. The viewer itself is a web page made of
// plain ES modules, whose source is in internal/viewer/page.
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

	"github.com/driftless-raft/driftless/internal/trace"
)

//go:embed page console
var files embed.FS

// Console returns the static files of the console, which is the status page of a live cluster. The page is in the
// directory "console", and the modules that it shares with reports are in the directory "page". An application that
// serves these files must also respond to requests for console/cluster.json, console/incidents.json and
// console/recording. The response to the last request is a trace file.
func Console() fs.FS { return files }

// Files returns the static files of the viewer: index.html, its style sheet and its JavaScript modules.
func Files() fs.FS {
	page, err := fs.Sub(files, "page")
	if err != nil {
		panic(err) // it is embedded above
	}
	return page
}

// A Report builds a self-contained HTML page that displays recordings. The first recording is the subject of the page,
// and the reader can compare the others with it. Add recordings with [Report.Record], and then call [Report.Write]. The
// zero value is an empty report. A Report and its recordings are not safe for concurrent use.
type Report struct {
	// Title is the title of the HTML page.
	Title      string
	incidents  any
	recordings []*Recording
}

// SetIncidents makes the report begin with a timeline and a list of incidents. [Report.Write] encodes page as JSON,
// which must have the form that the module incidents.js in [Files] describes.
func (r *Report) SetIncidents(page any) { r.incidents = page }

// A Recording is a sequence of trace events in a [Report]. It is kept in memory, compressed, until the report is
// written.
type Recording struct {
	role, title string
	packed      strings.Builder
	text        io.WriteCloser // into packed
	zip         *gzip.Writer   // into text
	lines       *trace.Lines   // into zip
	describer   trace.Describer
}

// Near is the role, for [Report.Record], of the recording of the most similar run that violates no invariant.
const Near = "near"

// Record adds an empty recording to the report, labelled with the heading's title, and returns it. The role gives the
// recording's relation to the first recording, such as [Near].
func (r *Report) Record(role string, h trace.Heading) *Recording {
	h.Options = trace.ClarifyOptions(h.Options) // The page shows the options to people.
	recording := &Recording{role: role, title: h.Title}
	recording.text = base64.NewEncoder(base64.StdEncoding, &recording.packed)
	recording.zip = gzip.NewWriter(recording.text)
	recording.lines = trace.NewLines(recording.zip, h)
	r.recordings = append(r.recordings, recording)
	return recording
}

// Add appends an event to the recording, and does not keep e. It also fills in e.Story, as a [trace.Describer] does.
func (r *Recording) Add(e *trace.Event) {
	r.describer.Describe(e)
	r.lines.WriteEvent(e)
}

// close flushes the recording.
func (r *Recording) close() error {
	return errors.Join(r.lines.Close(), r.zip.Close(), r.text.Close())
}

// Write finishes the recordings, which accept no further events, and writes the HTML page to out. It returns an error
// if the recordings or the incidents can't be encoded, or if writing to out fails.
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
