package routes_test

import (
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/limpet-games/limpet/internal/program/site/pages"
)

func TestOnlyANamedRouteReplacesAnEarlierFile(t *testing.T) {
	simulate(t, func(c *cluster) {
		file := &fstest.MapFile{Data: []byte("file")}
		c.must(os.CopyFS(filepath.Join(c.dir, "web", pages.EarlierDir), fstest.MapFS{"490.js": file, "js/7.js": file, "config.json": file, "maps/a.json": file}))
		route := saying("route")
		c.startHost(handlers{"/": route, "GET /{room}": route, "GET /config.json": route, "GET /maps/{name}": route})
		c.expect("GET /490.js", "200 file")
		c.expect("GET /js/7.js", "200 file")
		c.expect("GET /config.json", "200 route")
		c.expect("GET /maps/a.json", "200 route")
	})
}
