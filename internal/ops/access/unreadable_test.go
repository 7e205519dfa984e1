package access

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/memstore"
)

// keeperWith returns a keeper that seals with a key of that digit, and also reads rows without a seal.
func keeperWith(t *testing.T, raw snapshot.Store, digit string) *Keeper {
	keys, err := snapshot.ParseKeyring(strings.Repeat(digit, 2*snapshot.KeySize), snapshot.SealOptions{AcceptUnsealed: true})
	if err != nil {
		t.Fatal(err)
	}
	return keeperAt(snapshot.Sealed(raw, keys))
}

func TestUnreadableBanIsNotLifted(t *testing.T) {
	raw := memstore.New()
	keyless, other, writer := keeperAt(raw), keeperWith(t, raw, "1"), keeperWith(t, raw, "2")
	keyless.mustBan(t, "ann")
	other.finds(t, "ann")
	writer.mustBan(t, "ann")
	if !keyless.finds(t, "ann") || !other.finds(t, "ann") {
		t.Error("a host without the key has lifted the ban")
	}
	if _, err := writer.Lift(t.Context(), "ann"); err != nil {
		t.Fatal(err)
	}
	if keyless.finds(t, "ann") || other.finds(t, "ann") {
		t.Error("a host without the key keeps a ban that was lifted")
	}
}

func TestBanReturnsWithItsKey(t *testing.T) {
	raw := memstore.New()
	keeperWith(t, raw, "1").mustBan(t, "ann")
	without, restarted := keeperWith(t, raw, "2"), keeperWith(t, raw, "1")
	without.finds(t, "ann")
	restarted.take(without.rules.complete())
	if !restarted.finds(t, "ann") {
		t.Fatal("a host with the key trusts the rules of one without it")
	}
	var n Update
	response, err := restarted.answer(t.Context(), nil, fmt.Appendf(nil, `{"revision":%d,"count":0}`, without.rules.currentRevision()))
	if err := errors.Join(err, json.Unmarshal(response, &n)); err != nil || len(without.take(n)) != 1 {
		t.Errorf("the other node does not learn the ban from %s: %v", response, err)
	}
}
