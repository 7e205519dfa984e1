package bundle

import (
	"bytes"
	"fmt"
	"regexp"

	"github.com/evanw/esbuild/pkg/api"
)

// syntax warns if a script that no bundler has compiled does not parse. Its text starts at a line of a file.
func (c *checker) syntax(file string, line int, js []byte) {
	if len(js) > maxOwnFile {
		return
	}
	for _, m := range api.Transform(string(js), api.TransformOptions{LogLevel: api.LogLevelSilent}).Errors {
		if m.Location != nil {
			c.warnings = append(c.warnings, fmt.Sprintf("%s:%d: syntax error: %s", file, line+m.Location.Line-1, m.Text))
			return
		}
	}
}

const localURL = `(?:https?|wss?)://(?:localhost|127\.0\.0\.1|\[::1\]):\d`

var (
	isLocalURL = regexp.MustCompile(`(?i)^` + localURL)
	// developerURL matches strings that work only on the developer's machine, or only without HTTPS. One of its groups is the URL.
	developerURL = regexp.MustCompile("[\"'`]((?:" + localURL + `|ws://\w)[^"'\s$` + "`" + `]*)|\b(?:fetch|connect|EventSource)\(\s*["'](http://\w[^"'\s]*)`)
	// knowsPlace matches code that can tell development from production.
	knowsPlace = regexp.MustCompile(`\blocation\.(host|origin|protocol)|\.env\.`)
)

// address warns of a URL that players cannot load.
func (c *checker) address(where, url string) {
	if isLocalURL.MatchString(url) {
		c.warn(where, url, "works only on your machine")
	} else {
		c.warn(where, url, "is not encrypted, so browsers block it in a page that is served over HTTPS")
	}
}

// addresses checks the URLs in one of the project's scripts that are still in the page's code.
func (c *checker) addresses(from string, js []byte) {
	if !bytes.Contains(js, []byte("://")) || knowsPlace.Match(js) {
		return
	}
	for _, at := range developerURL.FindAllSubmatchIndex(js, -1) {
		start, end := max(at[2], at[4]), max(at[3], at[5])
		if before := js[bytes.LastIndexByte(js[:start], '\n')+1 : start]; inComment.Match(before) {
			continue
		}
		for name, content := range c.page.Files {
			if isCode(name) && bytes.Contains(content, js[start:end]) {
				c.address(fmt.Sprintf("%s:%d", c.project.shown(from), 1+bytes.Count(js[:start], []byte("\n"))), string(js[start:end]))
				break
			}
		}
	}
}

// inComment matches the start of a line, up to a place in a comment.
var inComment = regexp.MustCompile(`^\s*/?\*|(^|\s)//`)
