package matchmaking

import (
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/lint"
)

func TestMatchMustTakeItsSettings(t *testing.T) {
	queue, match := Kind(Config{Name: "queue", Match: "duel"}), rooms.Kind{Name: "duel"}
	if err := lint.Refuse(queue, []rooms.Kind{queue, match}, time.Time{}); err == nil || !strings.Contains(err.Error(), "OnConfigure") {
		t.Errorf("got %v, want a refusal that names the route", err)
	}
	if err := lint.Refuse(queue, []rooms.Kind{queue}, time.Time{}); err != nil {
		t.Errorf("with the matches in another program: %v", err)
	}
}
