package admin

import (
	"net/http"
	"strings"
	"time"

	"github.com/limpet-games/limpet/docs"
	"github.com/limpet-games/limpet/internal/base/sys/installation"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/web"
)

// serveConsole serves the console and the runbook. They contain no secrets, so they require no token; the console asks
// the operator for one to call the API.
func (s *server) serveConsole() {
	files := http.NewServeMux()
	files.Handle("GET /", http.FileServerFS(web.Console()))
	files.HandleFunc("GET /runbook.md", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/markdown; charset=utf-8")
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(installation.Current().Reword(docs.Runbook)))
	})
	files.HandleFunc("GET /installation.json", func(w http.ResponseWriter, _ *http.Request) {
		opshttp.WriteJSON(w, http.StatusOK, installation.Current())
	})
	page := http.StripPrefix("/console", files)
	s.Ops.HandleRole(opshttp.RoleNone, "GET /console/", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", web.ConsoleCSP)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cache-Control", "no-cache")
		page.ServeHTTP(w, r)
	}))
	s.Ops.HandleRole(opshttp.RoleNone, "GET /{$}", http.RedirectHandler("/console/", http.StatusFound))
}
