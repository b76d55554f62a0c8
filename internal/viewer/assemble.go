package viewer

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html"
	"io/fs"
	"path"
	"strings"
)

// The tags of index.html that assemble replaces.
const (
	styleLink  = `<link rel="stylesheet" href="style.css">`
	scriptLink = `<script type="module" src="report.js"></script>`
	titleTag   = `<title>Driftless</title>`
)

// assemble inlines the stylesheet and all modules. A page opened from a file
// cannot import other files, so an import map gives each module a data URL.
func assemble(title string) (string, error) {
	page, err := read("index.html")
	if err != nil {
		return "", err
	}
	style, err := read("style.css")
	if err != nil {
		return "", err
	}
	modules, err := importMap()
	if err != nil {
		return "", err
	}
	for _, part := range [...]struct{ link, instead string }{
		{titleTag, "<title>" + html.EscapeString(title) + "</title>"},
		{styleLink, "<style>\n" + style + "</style>"},
		{scriptLink, modules + "\n" + `<script type="module">import "report.js";</script>`},
	} {
		if strings.Count(page, part.link) != 1 {
			return "", fmt.Errorf("index.html must hold %s once", part.link)
		}
		page = strings.Replace(page, part.link, part.instead, 1)
	}
	return page, nil
}

// importMap is an import map that holds all modules.
func importMap() (string, error) {
	names, err := fs.Glob(files, "page/*.js")
	if err != nil {
		return "", err
	}
	imports := map[string]string{}
	for _, name := range names {
		module, err := read(path.Base(name))
		if err != nil {
			return "", err
		}
		// Relative imports do not work from a data URL.
		module = strings.ReplaceAll(module, `from "./`, `from "`)
		imports[path.Base(name)] = "data:text/javascript;base64," + base64.StdEncoding.EncodeToString([]byte(module))
	}
	text, err := json.Marshal(map[string]any{"imports": imports})
	return `<script type="importmap">` + string(text) + `</script>`, err
}

// read reads a file of the page.
func read(name string) (string, error) {
	text, err := files.ReadFile("page/" + name)
	return string(text), err
}
