package sim

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
	"github.com/limpet-games/limpet/wire"
)

// Act is an input that makes a mirror use one feature of package rooms.
type Act struct{ Do, To string }

// mirror notes every call that it gets.
type mirror struct {
	rooms.Base
	note func(room, text string) `cbor:"-"`
	Seen int
}

func (h *mirror) State() any { return h }

func (h *mirror) notef(r rooms.Room, format string, args ...any) {
	h.Seen++
	h.note(r.Kind()+"/"+r.Name(), fmt.Sprint(h.Seen, " ", fmt.Sprintf(format, args...)))
}

func admitToMirror(_ context.Context, a rooms.Applicant) (bool, error) {
	if a.User == "cyd" && a.Room == "journaled/b" {
		return false, rooms.Refuse("not you")
	}
	return len(a.Claims) > 0, nil
}

func (h *mirror) join(r rooms.Room, m rooms.Member, data string, hadClaims bool) error {
	h.notef(r, "join %s from %q with %q; claims: %t %t", m.User(), rooms.LedFrom(m), data, hadClaims, len(m.Claims()) > 0)
	return nil
}

func (h *mirror) Leave(r rooms.Room, m rooms.Member, why rooms.Reason) {
	h.notef(r, "leave %s %d", m.User(), why)
}

func (h *mirror) Timer(r rooms.Room, name string) { h.notef(r, "timer %s", name) }

func (h *mirror) TransferDone(r rooms.Room, t rooms.TransferResult) {
	h.notef(r, "transfer to %s: %v", t.Room, t.Err)
}

func (h *mirror) receive(r rooms.Room, from string, a Act) (string, error) {
	if h.notef(r, "message %s from %s", a.Do, from); a.Do == "refuse" {
		return "", rooms.Refuse("no")
	}
	return "thanks", nil
}

func (h *mirror) replied(r rooms.Room, to string, _ Act, reply string, err error) {
	h.notef(r, "reply from %s: %q %v", to, reply, err)
}

func (h *mirror) act(r rooms.Room, m rooms.Member, a Act) (err error) {
	kind, name, _ := strings.Cut(a.To, "/")
	to := rooms.To{Kind: kind, Name: name, Join: func(m rooms.Member) any { return m.User() }}
	switch a.Do {
	case "transfer", "transfer and leave":
		err = rooms.Transfer(r, to, m)
	case "transfer all":
		to.Existing = true
		err = rooms.Transfer(r, to, slices.Collect(r.Members)...)
	case "send", "refuse":
		err = rooms.Send(r, a.To, a)
	case "tell":
		rooms.Tell(r, r.All(), a)
	case "kick":
		r.Kick(slices.Collect(r.Members)[0], "out")
	case "lock":
		r.SetLocked(h.Seen%2 == 0)
	case "alarm":
		err = rooms.SetAlarm(r, a.To, r.Now().Add(stepTime*3/2))
	case "close":
		r.Close("over")
	}
	h.notef(r, "%s: %v: %v", m.User(), a, err)
	return nil
}

func mirrorKinds(note func(room, text string)) []rooms.Kind {
	k := rooms.Kind{
		Name: "plain", New: func() rooms.Handler { return &mirror{note: note} }, MaxMembers: 2, EmptyAfter: 2 * time.Second,
		Routes: []rooms.Route{
			rooms.OnAdmit(admitToMirror, (*mirror).join), rooms.OnInput((*mirror).act), rooms.OnMessage((*mirror).receive),
			rooms.OnReply((*mirror).replied),
		},
	}
	k.Durability = rooms.Checkpoint(time.Second)
	journaled, global, ofRooms, ofBackend := k, k, k, k
	journaled.Name, journaled.Durability = "journaled", rooms.Journal()
	global.Name, global.Names = "global", []string{"a"}
	ofRooms.Name, ofRooms.CreatedBy = "of-rooms", rooms.Rooms
	ofBackend.Name, ofBackend.CreatedBy = "of-backend", rooms.Backend
	return []rooms.Kind{k, journaled, global, ofRooms, ofBackend}
}

// stepTime passes after each step. It is long enough for a cluster to finish whatever the step has caused.
const stepTime = 12 * time.Second

// stage is a cluster or a roomtest.World.
type stage interface {
	join(user, room string) error
	act(user string, a Act)
	leave(user string)
	// where returns a user's room, or how its membership has ended, and its new messages.
	where(user string) (place string, member bool, messages []string)
	wait()
}

// transcript holds what the rooms have noted since the last step. The order of different rooms' calls is not defined.
type transcript struct {
	mu    sync.Mutex
	notes map[string][]string
}

func (t *transcript) note(room, text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.notes == nil {
		t.notes = map[string][]string{}
	}
	t.notes[room] = append(t.notes[room], text)
}

func (t *transcript) take() (lines []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, room := range slices.Sorted(maps.Keys(t.notes)) {
		lines = append(lines, room+": "+strings.Join(t.notes[room], "; "))
	}
	clear(t.notes)
	return lines
}

// perform plays a random script, and returns all that players and rooms have seen.
func perform(on stage, t *transcript, r random, steps int) (lines []string) {
	users := []string{"ann", "bob", "cyd"}
	member := map[string]bool{}
	for range steps {
		user := pick(r, users)
		room := pick(r, []string{"plain", "plain", "journaled", "journaled", "global", "of-rooms", "of-backend"}) + "/" + pick(r, []string{"a", "b"})
		a := Act{pick(r, []string{
			"transfer", "transfer", "transfer and leave", "transfer all", "send", "send", "refuse", "tell", "kick", "lock", "alarm", "close", "leave",
		}), room}
		lines = append(lines, fmt.Sprintf("== %s: %v", user, a))
		if !member[user] {
			var code wire.Code
			if err := on.join(user, room); err != nil {
				code = wire.CodeOf(err).Code
			}
			lines = append(lines, fmt.Sprint("join instead: ", code))
		} else if on.act(user, a); strings.HasSuffix(a.Do, "leave") {
			on.leave(user)
		}
		on.wait()
		lines = append(lines, t.take()...)
		for _, user := range users {
			place, is, messages := on.where(user)
			member[user], lines = is, append(lines, fmt.Sprint(user, " ", place, messages))
		}
	}
	return lines
}

type worldStage struct {
	*roomtest.World
	players map[string]*roomtest.Player
}

func (w worldStage) join(user, room string) error {
	p, err := w.TryJoinAs(room, roomtest.Identity{User: user, Claims: map[string]string{"sub": user}}, nil)
	if err == nil {
		w.players[user] = p
	}
	return err
}

func (w worldStage) act(user string, a Act) { w.players[user].Input(a) }
func (w worldStage) wait()                  { w.Advance(stepTime) }

func (w worldStage) leave(user string) {
	if code, _ := w.players[user].Ended(); code == "" {
		w.players[user].Leave()
	}
}

func (w worldStage) where(user string) (place string, member bool, messages []string) {
	p := w.players[user]
	if p == nil {
		return "", false, nil
	}
	for _, m := range p.Messages() {
		messages = append(messages, m.String())
	}
	if code, _ := p.Ended(); code != "" {
		return code, false, messages
	}
	return p.Room().ID(), true, messages
}

type clusterStage struct {
	*script
	tabs     map[string]*tab
	messages *transcript // by user
}

func (c clusterStage) join(user, room string) error {
	ctx := context.Background()
	conn, err := client.Dial(ctx, client.Config{
		URLs: c.gatewayURLs(), Token: playerToken(user), NetDial: c.newPlayer(user).dial,
		OnEvent: func(_ *client.Room, e client.Event) {
			if m, is := e.(*client.Message); is {
				c.messages.note(user, string(m.Payload))
			}
		},
	})
	c.must(err)
	kind, name, _ := strings.Cut(room, "/")
	joined, err := conn.Join(ctx, wire.ModeJoinOrCreate, kind, name, nil)
	if err != nil {
		conn.Close()
		return err
	}
	if earlier := c.tabs[user]; earlier != nil {
		earlier.Close()
	}
	c.tabs[user] = &tab{conn, joined}
	return nil
}

func (c clusterStage) act(user string, a Act) {
	data, err := rooms.Encode(a)
	c.must(err)
	_, err = c.tabs[user].room.Send(data)
	c.must(err)
}

func (c clusterStage) leave(user string) { _ = c.tabs[user].room.Leave(context.Background()) } // where tells the result
func (c clusterStage) wait()             { time.Sleep(stepTime) }

func (c clusterStage) where(user string) (place string, member bool, messages []string) {
	t := c.tabs[user]
	if t == nil {
		return "", false, nil
	}
	c.messages.mu.Lock()
	defer c.messages.mu.Unlock()
	messages = c.messages.notes[user]
	if delete(c.messages.notes, user); t.over() != nil {
		return wire.CodeOf(t.over()).Code.String(), false, messages
	}
	return string(t.room.ID()), true, messages
}

// A game's tests are worth only as much as roomtest resembles a cluster.
func TestRoomtestBehavesAsACluster(t *testing.T) {
	steps := 120
	if testing.Short() {
		steps = 25
	}
	var inWorld, inCluster transcript
	w := worldStage{roomtest.NewWorld(quiet{t}, mirrorKinds(inWorld.note)...), map[string]*roomtest.Player{}}
	w.SetLatency(time.Millisecond)
	want := perform(w, &inWorld, newRandom(1, "mirror"), steps)
	runScript(t, 2, func(s *script) {
		s.serve(mirrorKinds(inCluster.note)...)
		c := clusterStage{s, map[string]*tab{}, new(transcript)}
		got := perform(c, &inCluster, newRandom(1, "mirror"), steps)
		for _, tab := range c.tabs {
			tab.Close()
		}
		for i := range min(len(got), len(want)) {
			if got[i] != want[i] {
				s.failf("roomtest", "after\n%s\na cluster has\n%s\nand roomtest\n%s", strings.Join(got[max(0, i-25):i], "\n"),
					strings.Join(got[i:min(i+3, len(got))], "\n"), strings.Join(want[i:min(i+3, len(want))], "\n"))
				return
			}
		}
	})
}

// quiet is a test without a log.
type quiet struct{ *testing.T }

func (quiet) Logf(string, ...any) {}
