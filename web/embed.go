// Package web, which games do not need, embeds the demo, the playground, the JavaScript client and the admin console.
package web

import (
	"embed"
	"io/fs"
	"path"
	"slices"
	"strings"
)

//go:embed demo playground client console common
var files embed.FS

// CSP is the content security policy of the demo and the playground. It forbids inline and third-party content.
const CSP = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; " +
	"connect-src 'self' ws: wss:; base-uri 'none'; form-action 'self'; frame-ancestors 'none'"

// Demo returns the demo at its root and the client under client/.
func Demo() fs.FS { return site{"demo", []string{"client", "common"}} }

// Playground returns the playground at its root and the client under client/.
func Playground() fs.FS { return site{"playground", []string{"client", "common"}} }

// ConsoleCSP is the console's content security policy.
const ConsoleCSP = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; " +
	"connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// Console returns the console.
func Console() fs.FS { return site{"console", []string{"common"}} }

// site is an embedded directory with others mounted in it, under their own names.
type site struct {
	root    string
	mounted []string
}

// Open implements fs.FS.
func (s site) Open(name string) (fs.File, error) {
	if !fs.ValidPath(name) {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrInvalid}
	}
	if folder, _, _ := strings.Cut(name, "/"); slices.Contains(s.mounted, folder) {
		return files.Open(name)
	}
	return files.Open(path.Join(s.root, name))
}
