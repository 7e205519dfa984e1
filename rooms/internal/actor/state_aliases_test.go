package actor

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
)

type raid struct {
	Party   []int
	Current *int
}

// A host logs aliases once and saves the room as usual. A rehearsal learns of them from the checkpoint.
func TestAliasesAreReportedAndSaved(t *testing.T) {
	kind, err := rooms.Kind{Name: "k", New: func() rooms.Handler { return new(holds[raid]) }}.Checked()
	if err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	watch, now := new(game.AliasWatch), time.Now()
	start := func(cfg Config) *Room {
		cfg.Kind, cfg.Room, cfg.Log = &kind, "k/a", slog.New(slog.NewTextHandler(&log, nil))
		r, err := New(cfg, now)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	saveAliased := func() []byte {
		r := start(Config{Epoch: 1, Aliases: watch})
		s := &r.Game().Handler.(*holds[raid]).state
		s.Party = []int{1, 2}
		s.Current = &s.Party[1]
		body, _, err := r.Encoder().Encode()
		if err != nil {
			t.Fatal(err)
		}
		return body
	}
	rehearse := func(body []byte) error {
		return start(Config{Epoch: 2, Saved: body, Offline: true}).Encoder().CheckAliases()
	}

	const want = "State.Current and State.Party"
	body := saveAliased()
	if err := rehearse(body); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("rehearsal: got %v, want %s", err, want)
	}
	if err := rehearse(saveAliased()); err != nil {
		t.Errorf("the kind was searched again without a rest: %v", err)
	}
	now = now.Add(time.Second)
	if rehearse(saveAliased()) == nil || strings.Count(log.String(), want) != 1 {
		t.Errorf("want a further search, and one line in the log:\n%s", &log)
	}
	next := start(Config{Epoch: 2, Saved: body})
	if s := next.Game().Handler.(*holds[raid]).state; *s.Current != 2 || len(s.Party) != 2 || next.Encoder().CheckAliases() != nil {
		t.Errorf("loaded %+v; %v", s, next.Encoder().CheckAliases())
	}
}
