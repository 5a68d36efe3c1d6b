package admin

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	_ "embed" // the web page
	"encoding/base64"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"

	"baton/analysis/verdict/causes"
	"baton/internal/phrase"
)

var (
	//go:embed page/index.html
	pageFrame string
	//go:embed page/page.css
	pageStyle string
	//go:embed page/page.js
	pageBase string
	//go:embed page/brokers.js
	pageBrokers string
	//go:embed page/events.js
	pageEvents string
	//go:embed page/topic.js
	pageTopic string
	//go:embed page/timeline.js
	pageTimeline string
	//go:embed page/preview.js
	pagePreview string
	//go:embed page/main.js
	pageMain string

	pageCode = pageBase + pageBrokers + pageEvents + pageTopic + pageTimeline + pagePreview + pageMain
)

var pageScript = strings.Replace(compact(pageCode), "/* causes */", strings.Join(phrase.Each(pageCauses, func(c causes.Row) string {
	return fmt.Sprintf("%q: %q", c.Kind, c.Group)
}), ", "), 1)

// pageSheet also has no spaces around punctuation. No string in the style has any.
var pageSheet = strings.NewReplacer(" { ", "{", " }", "}", "; ", ";", ": ", ":", ", ", ",", "\n", "").Replace(compact(pageStyle))

// layout matches indentation, lines that have only a comment, and comments after a statement.
var layout = regexp.MustCompile(`(?m)^ *(?:// .*|/\* .* \*/)?\n|^ +|(;) // .*`)

// compact leaves out what only a reader of the source needs, because the page may be opened over a bad connection.
func compact(source string) string { return layout.ReplaceAllString(source, "$1") }

// pageCauses are the causes of the two groups that the script asks for. The others would only make the page larger.
var pageCauses = slices.DeleteFunc(slices.Clone(causes.All), func(c causes.Row) bool { return c.Group != "control" && c.Group != "events" })

// pageHTML is one file, so that it arrives as a whole or not at all.
var pageHTML = []byte(strings.NewReplacer("/* page.css */", pageSheet, "/* page.js */", pageScript).Replace(compact(pageFrame)))

// pagePolicy allows the page's own script and style, and requests to this Baton. So a text that the page shows can never run as a script.
var pagePolicy = fmt.Sprintf("default-src 'none'; img-src data:; script-src %s; style-src %s; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
	pageHash(pageScript), pageHash(pageSheet))

// pageHash is the hash of the content of an element, as browsers compute it.
func pageHash(content string) string {
	sum := sha256.Sum256([]byte(content))
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}

// page is the web page for incidents. It has no data: its script requests them like any other client.
func (s *Server) page(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Content-Security-Policy", pagePolicy)
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-cache") // after an upgrade, it has to match the new API
	h.Set("Vary", "Accept-Encoding")
	content := pageHTML
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		h.Set("Content-Encoding", "gzip")
		content = zippedPage()
	}
	_, _ = w.Write(content)
}

// zippedPage is what browsers get.
var zippedPage = sync.OnceValue(func() []byte {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	_, _ = z.Write(pageHTML) // a buffer does not fail
	_ = z.Close()
	return b.Bytes()
})
