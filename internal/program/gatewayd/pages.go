package gatewayd

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"strings"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/fallback"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/program/site/pages"
	"github.com/limpet-games/limpet/web"
)

// pageFlags selects the static files that the gateway serves.
type pageFlags struct {
	dir      string
	embedded fs.FS // may be nil
	demo     bool
	isolated bool
}

func (p *pageFlags) register(f *flags.Set) {
	f.String(&p.dir, "pages", "", "DIR", "serve the game's web client from this directory; changes apply immediately")
	f.Bool(&p.isolated, "cross-origin-isolation",
		"serve pages with the COOP and COEP headers, which Godot and Unity exports with threads need")
	f.Bool(&p.demo, "demo", "serve the demo and the JavaScript client (/client/limpet.js)")
}

func (p *pageFlags) check() error {
	if p.dir == "" {
		return nil
	}
	if p.demo {
		return errors.New("--pages and --demo are mutually exclusive")
	}
	if _, err := os.ReadDir(p.dir); err != nil {
		return fmt.Errorf("--pages: %w", err)
	}
	return nil
}

// files returns the game's pages, or nil if the gateway serves none.
func (p *pageFlags) files() fs.FS {
	switch {
	case p.demo:
		return nil
	case p.dir != "":
		return pages.Dir(p.dir)
	}
	return p.embedded
}

// handler returns the handler for the pages, or nil if there are none.
func (p *pageFlags) handler(log zerolog.Logger) http.Handler {
	files := p.files()
	switch {
	case p.demo:
		return p.withHeaders(web.Serve(web.Demo()))
	case files == nil:
		return nil
	}
	game, client := pages.New(files, log), pages.New(web.Demo(), log)
	return p.withHeaders(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/client/") {
			game.ServeHTTP(w, r)
		} else if !fallback.Try(game, w, r, http.StatusNotFound) { // as under limpet dev
			client.ServeHTTP(w, r)
		}
	}))
}

// withHeaders adds the headers that the flags select.
func (p *pageFlags) withHeaders(h http.Handler) http.Handler {
	if !p.isolated {
		return h
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cross-Origin-Opener-Policy", "same-origin")
		w.Header().Set("Cross-Origin-Embedder-Policy", "require-corp")
		h.ServeHTTP(w, r)
	})
}
