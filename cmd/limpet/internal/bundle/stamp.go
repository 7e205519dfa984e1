package bundle

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/net/html"

	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/internal/program/site/pages"
)

// angularManifest has the hashes by which Angular's service worker rejects changed files.
const angularManifest = "ngsw.json"

// Stamped returns a copy of a compressed page with its version: in a meta tag for the client, and in
// clientversion.PageFile for gateways. declared is what the game has declared, and build is its build's version.
func (p *Page) Stamped(ctx context.Context, declared clientversion.Release, build string) (*Page, error) {
	release := declared.OfBuild(build)
	release.Page = p.hash()
	tag := fmt.Appendf(nil, `<meta name="limpet-version" content="%s" data-page="%s">`, pageVersion(release, build), release.Page)
	stamped, changed := *p, Page{Files: map[string][]byte{}}
	stamped.Files = maps.Clone(p.Files)
	for name, content := range p.Files {
		if !isHTML(name) || pages.Immutable(name) || p.Files[angularManifest] != nil {
			continue
		}
		if at, ok := beforeScripts(content); ok {
			changed.Files[name] = slices.Concat(content[:at], tag, content[at:])
			delete(stamped.Files, name+".gz")
			delete(stamped.Files, name+".br")
		}
	}
	if err := changed.Compress(ctx); err != nil {
		return nil, err
	}
	maps.Copy(stamped.Files, changed.Files)
	file, err := json.Marshal(release)
	stamped.Files[clientversion.PageFile] = file
	return &stamped, err
}

// pageVersion returns the version that a page reports. It is the build's if possible, which tells operators most.
func pageVersion(r clientversion.Release, build string) string {
	describesBuild := build != "devel" && clientversion.Check(build) == nil
	switch {
	case describesBuild && r.Current == clientversion.Tag(build):
		return build
	case r.Current != "":
		return r.Current
	}
	return "devel+" + r.Page
}

// hash identifies the page's files, whichever build they belong to.
func (p *Page) hash() string {
	var list []byte
	for _, name := range slices.Sorted(maps.Keys(p.Files)) {
		list = fmt.Appendf(list, "%q %x\n", name, sha256.Sum256(p.Files[name]))
	}
	sum := sha256.Sum256(list)
	return hex.EncodeToString(sum[:4])
}

// beforeScripts returns the offset for a meta tag: in the head, or else at the first script. It returns false if the
// document has no script.
func beforeScripts(document []byte) (at int, ok bool) {
	z := html.NewTokenizer(bytes.NewReader(document))
	for offset := 0; ; {
		kind := z.Next()
		if kind == html.ErrorToken {
			return 0, false
		}
		start := offset
		offset += len(z.Raw())
		if kind != html.StartTagToken {
			continue
		}
		switch name, _ := z.TagName(); string(name) {
		case "head":
			at = offset
		case "script":
			if at == 0 {
				at = start
			}
			return at, true
		}
	}
}
