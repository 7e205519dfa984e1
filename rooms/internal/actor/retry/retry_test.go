package retry

import (
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/parttest"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
)

// rejectingBuild is a build that reads nothing of any other.
type rejectingBuild compat.ID

func (b rejectingBuild) ID() compat.ID { return compat.ID(b) }

func (rejectingBuild) Check(compat.Payload) compat.Verdict {
	return compat.Verdict{Action: compat.Reject, Why: "no place"}
}

func TestKeptOutcomeSaysWhyItWaits(t *testing.T) {
	b := parttest.New(t, rooms.Kind{}, rooms.Base{})
	f := New(b.Env, b.Calls, nil, nil)
	b.Env.Host.Builds = rejectingBuild(7)
	f.Keep(poison.ID{}, checkpoint.Delivery{Kind: poison.Reply, SentBy: 8}, false)
	c := f.Calls().Calls[0]
	if !f.awaitsBuild(c) || c.Unreadable != "no place" {
		t.Errorf("under another build: %+v", c)
	}
	b.Env.Host.Builds = rejectingBuild(8)
	if f.awaitsBuild(c) || c.Unreadable != "" {
		t.Errorf("under its author: %+v", c)
	}
}
