package member_test

import (
	"encoding/json"
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/parttest"
	"github.com/limpet-games/limpet/wire"
)

func TestRemovalIsRevealedOnlyOnceItIsDurable(t *testing.T) {
	b := parttest.New(t, rooms.Kind{}, rooms.Base{})
	ann, bob := b.Join(1, "ann"), b.Join(2, "bob")
	saved := b.Env.Commit.Unjournaled()
	b.Members.NoteKicked(1, "bye", saved)
	b.Members.Out.SendRemoval(ann, wire.CodeKicked, "bye", saved)
	b.Members.Remove(ann)
	b.Members.Out.SendHeld()
	if e := b.Members.CheckReturn(1); len(b.Port.Take()) > 0 || e.Code != wire.CodeBusy {
		t.Errorf("before the save she is told, or refused with %v", e)
	}
	b.Store()
	b.Members.Out.SendHeld()
	if e := b.Members.CheckReturn(1); len(b.Port.Take()) != 1 || e.Code != wire.CodeKicked {
		t.Errorf("after the save she is not told, or refused with %v", e)
	}
	b.Members.API().All().Send(nil)
	b.Members.API().AllBut(bob).Send(nil)
	if bob.Count() != 1 {
		t.Errorf("%d messages count for the other member, want 1", bob.Count())
	}
}

// A game may put a rooms.Member into a message.
func TestEncodedMemberRevealsNothing(t *testing.T) {
	got, err := json.Marshal(parttest.New(t, rooms.Kind{}, rooms.Base{}).Join(1, "ann"))
	if string(got) != "{}" {
		t.Errorf("a member is encoded as %s, error %v", got, err)
	}
}
