package cli

import (
	"bytes"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/support/localnet"
)

func TestPlayerReportsAFailedSearch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ops := localnet.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/v1/player" {
				opshttp.WriteJSON(w, http.StatusOK, api.Player{User: "crab"})
				return
			}
			opshttp.WriteError(w, http.StatusServiceUnavailable, "the store is down")
		}))
		defer ops.Close()
		var out bytes.Buffer
		testProgram("limpet").Run(t.Context(), []string{"player", "crab", "--ops", ops.URL}, Streams{Out: &out, Err: &out})
		if !strings.Contains(out.String(), "not searched: the store is down") {
			t.Error(out.String())
		}
	})
}
