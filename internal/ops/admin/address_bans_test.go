package admin

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/ops/guest"
	"github.com/limpet-games/limpet/wire"
)

func TestAddressBanHoldsAtHostsAndKeepsItsSecret(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "key")
		if err := os.WriteFile(file, []byte("the-new-secret-of-the-cluster\n"+oldSecret+"\nan-unused-secret-of-the-cluster\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		host := startPlayed(t, "host-1", directory.RoleHost, file, &fakeTables{}, nil)
		old, unused := host.Keys.IDs()[1], host.Keys.IDs()[2]
		keys := guest.NewKeys(host.Keys.TokensOf(old))
		banned, other := keys.Address(netip.MustParseAddr("198.51.100.7")), keys.Address(netip.MustParseAddr("198.51.100.8"))
		host.post(t, "/v1/ban", fmt.Sprintf(`{"user":%q,"for":3600}`, banned), "200")
		host.seesBans(t, banned)
		for address, refused := range map[string]bool{banned: true, other: false, "": false} {
			a := peer.Attach{Room: "chat/one", User: "ann", Why: peer.WhyResume, Claims: peer.WithClient(nil, address, "")}
			if e := host.access.Admit(&a); (e != nil && e.Code == wire.CodeUnauthorized) != refused {
				t.Errorf("from %q: %v", address, e)
			}
		}
		host.post(t, "/v1/secrets", fmt.Sprintf(`{"do":"drop","id":%q}`, unused), `200 {`)
		host.post(t, "/v1/secrets", fmt.Sprintf(`{"do":"drop","id":%q}`, old), "bans of addresses that "+old)
		host.post(t, "/v1/secrets", fmt.Sprintf(`{"do":"drop","id":%q,"force":true}`, old), `200 {`)
	})
}
