package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/support/oldlead"
)

// mailroom logs what its handler gets. Its builds have other types M for all that rooms exchange, and for a part
// of the state.
type mailroom[M any] struct {
	rooms.Base
	state struct {
		Log      []string
		Deferred rooms.ResponseID
		Hoard    M
	}
}

// fullParcel returns an M whose fields all have values.
func fullParcel[M any](note string) (m M) {
	if err := json.Unmarshal(fmt.Appendf(nil, `{"Note":%q,"Gems":1,"Bags":[{"Pearls":2}]}`, note), &m); err != nil {
		panic(err)
	}
	return m
}

func (h *mailroom[M]) State() any { return &h.state }

func (h *mailroom[M]) log(what string, v any) {
	h.state.Log = append(h.state.Log, fmt.Sprint(what, " ", v))
}

// Command takes "VERB ROOM NOTE", and responds with the log.
func (h *mailroom[M]) Command(r rooms.Room, data []byte) (_ []byte, err error) {
	words := append(strings.Fields(string(data)), "", "")
	parcel := fullParcel[M](words[2])
	kind, name, _ := strings.Cut(words[1], "/")
	to := rooms.To{Kind: kind, Name: name, Join: func(rooms.Member) any { return parcel }, Configure: parcel}
	switch words[0] {
	case "send":
		err = rooms.Send(r, words[1], parcel)
	case "note": // all builds read its note, and none its stamp
		err = rooms.Send(r, words[1], fmt.Appendf(nil, `{"type":"Parcel","Note":%q,"Stamp":1}`, words[2]))
	case "respond":
		err = rooms.Respond(r, h.state.Deferred, parcel, nil)
	}
	for m := range r.Members {
		switch words[0] {
		case "transfer":
			err = rooms.Transfer(r, to, m)
		case "lead":
			_, err = oldlead.Start(r, to, m)
		}
	}
	return []byte(strings.Join(h.state.Log, "; ")), err
}

func (h *mailroom[M]) Input(r rooms.Room, _ rooms.Member, data []byte) error {
	if _, err := h.Command(r, data); err != nil {
		panic(err)
	}
	return nil
}

func (h *mailroom[M]) TransferDone(_ rooms.Room, t rooms.TransferResult) {
	h.log("moved", t.Err == nil)
}

func (h *mailroom[M]) receive(r rooms.Room, _ string, m M) (reply M, err error) {
	switch note := fmt.Sprint(m); {
	case strings.Contains(note, "look"):
		return m, nil
	case strings.Contains(note, "peek"):
		return fullParcel[M]("seen"), nil
	case strings.Contains(note, "defer"):
		h.state.Deferred = rooms.Defer(r)
	case strings.Contains(note, "hoard"):
		h.state.Hoard = m
	case strings.Contains(note, "ask"):
		reply = fullParcel[M]("answer")
	}
	h.log("got", m)
	return reply, nil
}

func (h *mailroom[M]) replied(_ rooms.Room, _ string, sent, reply M, err error) {
	if err != nil {
		h.log("back", sent)
	} else if strings.Contains(fmt.Sprint(reply), "answer") {
		h.log("reply", reply)
	}
}

// admitToMailroom looks up the room b for the users "look" and "peek".
func admitToMailroom[M any](ctx context.Context, a rooms.Applicant) (reply M, err error) {
	if a.User == "look" || a.User == "peek" {
		err = a.Lookup(ctx, "mailroom/b", fullParcel[M](a.User), &reply)
	}
	return reply, err
}

func (h *mailroom[M]) join(_ rooms.Room, m rooms.Member, data, admitted M) error {
	if rooms.LedFrom(m) != "" {
		h.log("joined", data)
	} else if m.User() != "ann" {
		h.log("admitted", admitted)
	}
	return nil
}

func (h *mailroom[M]) configure(_ rooms.Room, settings M) error {
	h.log("settings", settings)
	return nil
}

func mailroomKinds[M any](d rooms.Durability) []rooms.Kind {
	return []rooms.Kind{{
		Name: "mailroom", New: func() rooms.Handler { return new(mailroom[M]) }, Durability: d, EmptyAfter: time.Minute, CreatedBy: rooms.Clients,
		Routes: []rooms.Route{
			rooms.OnMessage((*mailroom[M]).receive), rooms.OnReply((*mailroom[M]).replied),
			rooms.OnAdmit(admitToMailroom[M], (*mailroom[M]).join), rooms.OnConfigure((*mailroom[M]).configure), rooms.OnCommand((*mailroom[M]).Command), rooms.OnInput((*mailroom[M]).Input),
		},
	}}
}

// The builds of mailroom.
const (
	plainBuild = iota
	pearlBuild
	gemBuild
)

type mailrooms struct {
	workload
	durability rooms.Durability
}

func (w mailrooms) kinds(p *process) []rooms.Kind {
	switch p.build {
	case pearlBuild:
		type Parcel struct {
			Note string
			Bags []struct{ Pearls int }
		}
		return mailroomKinds[Parcel](w.durability)
	case gemBuild:
		type Parcel struct {
			Note string
			Gems int
		}
		return mailroomKinds[Parcel](w.durability)
	}
	type Parcel struct{ Note string }
	return mailroomKinds[Parcel](w.durability)
}

const roomA, roomB = "mailroom/a", "mailroom/b"

// runMailrooms runs a script with roomA on a host of one build, and roomB on a host of another, which starts later.
func runMailrooms(t *testing.T, d rooms.Durability, a, b int, f func(*script)) {
	runScript(t, 2, func(s *script) {
		s.nextBuild = func() int { return a }
		s.serveKindsOf(mailrooms{durability: d})
		s.replaceBuild(s.hosts[1], b)
		for i, room := range []string{roomA, roomB} {
			s.createRoom(room)
			s.moveTo(room, s.hosts[i])
		}
		f(s)
	})
}

func (s *script) replaceBuild(n *node, build int) {
	s.nextBuild = func() int { return build }
	s.replace(n)
	time.Sleep(propagationTime)
}

func (s *script) wantMailLog(within time.Duration, room, want string) {
	s.t.Helper()
	time.Sleep(within)
	if got := s.command(room, "log"); got != want {
		s.t.Errorf("%s has the log %q, want %q", room, got, want)
	}
}

func TestScriptedMessageWaitsForTheRollout(t *testing.T) {
	runMailrooms(t, rooms.Journal(), plainBuild, pearlBuild, func(s *script) {
		s.command(roomB, "note mailroom/a 1")
		s.wantMailLog(2*time.Second, roomA, "got {1}")
		s.command(roomB, "send mailroom/a hoard")
		s.command(roomB, "note mailroom/a 3")
		s.wantMailLog(time.Minute/2, roomA, "got {1}")
		if room := s.request(http.MethodGet, "/v1/room?room="+roomB, ""); !strings.Contains(room, "Parcel.Bags") {
			s.t.Errorf("operators do not see why the message waits: %s", room)
		}
		s.moveTo(roomA, s.hosts[1])
		s.wantMailLog(5*time.Second, roomA, "got {1}; got {hoard [{2}]}; got {3 []}")

		for n := range 8 { // so that the other host has less load
			s.joinAs("ann", fmt.Sprint("mailroom/c", n))
			s.moveTo(fmt.Sprint("mailroom/c", n), s.hosts[1])
		}
		time.Sleep(90 * time.Second) // it unloads
		s.command(roomA, "log")
		if s.hostOf(roomA) != s.hosts[1] {
			s.t.Error("the room has started on a build that has no place for its pearls")
		}

		s.replaceBuild(s.hosts[1], plainBuild)
		s.command(roomA, "log")
		time.Sleep(10 * time.Second)
		if health := s.request(http.MethodGet, "/v1/health", ""); !strings.Contains(health, "State.Hoard.Bags") {
			s.t.Errorf("the rollback has dropped the pearls silently: %s", health)
		}
	})
}

func TestScriptedReplyWaitsForTheRollout(t *testing.T) {
	runMailrooms(t, rooms.Journal(), plainBuild, pearlBuild, func(s *script) {
		s.command(roomA, "send mailroom/b ask")
		s.wantMailLog(time.Minute/2, roomA, "")
		s.moveTo(roomA, s.hosts[1])
		s.wantMailLog(5*time.Second, roomA, "reply {answer [{2}]}")
	})
}

func TestScriptedLookupDoesWithoutANewField(t *testing.T) {
	runMailrooms(t, rooms.Journal(), plainBuild, pearlBuild, func(s *script) {
		s.joinAs("peek", roomA)
		s.wantMailLog(0, roomA, "admitted {seen}")
	})
}

func TestScriptedTransfersAcrossBuilds(t *testing.T) {
	runMailrooms(t, rooms.Journal(), pearlBuild, plainBuild, func(s *script) {
		s.joinAs("ann", roomA)
		s.command(roomA, "transfer mailroom/b x")
		s.wantMailLog(20*time.Second, roomA, "moved false")
		s.wantMailLog(0, roomB, "")

		from := roomA
		for n := range 3 { // a new room gets the build that reads its settings, although the other host has less load
			to := fmt.Sprint("mailroom/new", n)
			s.command(from, "transfer "+to+" y")
			s.wantMailLog(3*time.Second, to, "settings {y [{2}]}; joined {y [{2}]}")
			from = to
		}
	})
}

// The only host of a build crashes with a message, a reply and a transfer on their way, and returns with the earlier build.
func TestScriptedRollbackLeavesNoReader(t *testing.T) {
	for name, d := range map[string]rooms.Durability{"journal": rooms.Journal(), "checkpoint": rooms.Checkpoint(time.Second)} {
		t.Run(name, func(t *testing.T) {
			runMailrooms(t, d, pearlBuild, plainBuild, func(s *script) {
				ann := s.joinAs("ann", roomA)
				s.command(roomB, "send mailroom/a defer")
				time.Sleep(3 * time.Second)
				s.cut(2*time.Second, func(from, to string) bool { return from == s.hosts[0].ip && to == s.hosts[1].ip })
				for _, command := range []string{"send mailroom/b 1", "note mailroom/b 2", "respond - answer", "transfer mailroom/b 3"} {
					ann.send(command)
				}
				time.Sleep(time.Second)
				s.replaceBuild(s.hosts[0], plainBuild)
				s.wantMailLog(40*time.Second, roomB, "got {2}")
				s.wantMailLog(0, roomA, "got {defer []}; moved false")
				s.must(ann.over())
				if p := s.problem("calls_failed"); p.Count != 2 {
					s.t.Errorf("want two kept calls, got %s", mustJSON(p))
				}
				for _, n := range s.hosts {
					s.replaceBuild(n, pearlBuild)
				}
				s.command(roomB, "log")
				s.wantMailLog(5*time.Second, roomA, "got {defer []}; moved false; back {1 [{2}]}")
				s.wantMailLog(0, roomB, "got {2}; reply {answer [{2}]}")
			})
		})
	}
}

// The rollout will never bring the room a build that reads the message, so that fails soon.
func TestScriptedRenamedFieldReturnsToItsSender(t *testing.T) {
	runMailrooms(t, rooms.Journal(), gemBuild, pearlBuild, func(s *script) {
		s.command(roomA, "send mailroom/b 1")
		s.wantMailLog(15*time.Second, roomA, "back {1 1}")
		s.wantMailLog(0, roomB, "")
	})
}

// An open offer has a field that the build lacks after a rollback, and the operator does without it.
func TestScriptedOperatorForcesAKeptCall(t *testing.T) {
	runMailrooms(t, rooms.Journal(), pearlBuild, pearlBuild, func(s *script) {
		s.command(roomA, "send mailroom/b defer")
		time.Sleep(time.Second)
		for _, n := range s.hosts {
			s.replaceBuild(n, plainBuild)
		}
		s.command(roomB, "respond - answer")
		s.wantMailLog(20*time.Second, roomA, "")
		for range 2 {
			s.request(http.MethodPost, "/v1/failed/force", fmt.Sprintf(`{"room":%q}`, roomA))
			s.wantMailLog(2*time.Second, roomA, "reply {answer}")
			s.replace(s.hostOf(roomA))
		}
	})
}
