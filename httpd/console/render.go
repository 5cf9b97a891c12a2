package console

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"fmt"
	"html/template"
	"strings"
	"sync"

	"github.com/dustin/go-humanize"

	"github.com/fastqueue/fastqueue/fsm/rights"
)

var (
	//go:embed templates
	templateFiles embed.FS
	//go:embed static/style.css
	style string
	//go:embed static/behaviour.css
	behaviourStyle string
	//go:embed static/console.js
	script string
	//go:embed static/icon.svg
	favicon string
)

// file is a response that never changes.
type file struct {
	contentType, version string
	content              []byte
}

var files = sync.OnceValue(func() map[string]file {
	of := func(contentType, content string) file {
		return file{contentType, fmt.Sprintf("%.6x", sha256.Sum256([]byte(content))), []byte(content)}
	}
	return map[string]file{
		"/style.css":  of("text/css; charset=utf-8", style+behaviourStyle),
		"/console.js": of("text/javascript; charset=utf-8", script),
		"/icon.svg":   of("image/svg+xml", favicon),
	}
})

// serveFile lets browsers keep a file, unless they want another version. That happens during an upgrade.
func (p *page) serveFile(f file) {
	p.response.Header.Set("Content-Type", f.contentType)
	if p.Query.Get("v") == f.version {
		p.response.Header.Set("Cache-Control", "max-age=31536000, immutable")
	}
	p.response.Body = f.content
}

// download makes the response a file that browsers save and never show.
func (p *page) download(name string, content []byte) {
	p.response.Header.Set("Content-Type", "application/octet-stream")
	p.response.Header.Set("Content-Disposition", "attachment; filename="+name)
	p.response.Body = content
}

var templates = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("").Funcs(template.FuncMap{
		"file": func(name string) string { return link(name, "v", files()[name].version) },
		"link": link, "icon": icon, "number": number, "short": short, "rate": rate, "faint": faint, "count": count, "plural": plural,
		"span": span, "share": share, "percent": percent, "list": list, "capital": capital, "clip": clip,
		"pretty": pretty, "shortID": shortID, "offersRedo": offersRedo, "size": size,
		"splitWorker": splitWorker, "searchLink": searchLink, "milliseconds": milliseconds,
		"offersStop": offersStop, "offersRollback": offersRollback,
		"bytes": func(n any) string { return humanize.Bytes(uint64(toFloat(n))) },
		"right": rights.Text, "hasPrefix": strings.HasPrefix, "words": strings.Fields, "upper": strings.ToUpper,
	}).ParseFS(templateFiles, "templates/*.html"))
})

// render writes a page with its frame.
func (p *page) render(name string) error {
	parts := []string{"head", "top", name + ".html", "bottom"}
	if name == "login" || name == "logged_in" {
		parts = []string{"head", name + ".html"}
	}
	out := bytes.NewBuffer(make([]byte, 0, 32<<10))
	for _, part := range parts {
		if err := templates().ExecuteTemplate(out, part, p); err != nil {
			return fmt.Errorf("render console page: %w", err)
		}
	}
	p.response.Body = out.Bytes()
	return nil
}

// markup formats HTML. It escapes all values.
func markup(format string, values ...string) template.HTML {
	escaped := make([]any, len(values))
	for i, v := range values {
		escaped[i] = template.HTMLEscapeString(v)
	}
	return template.HTML(fmt.Sprintf(format, escaped...))
}

// icon shows a symbol of templates/icons.html.
func icon(name string) template.HTML {
	return markup(`<svg class="i" aria-hidden="true"><use href="#i-%s"/></svg>`, name)
}

// faint shows a zero in grey.
func faint(text string) template.HTML {
	if text == "0" {
		return `<span class="zero">0</span>`
	}
	return markup("%s", text)
}
