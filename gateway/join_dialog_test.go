package gateway

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/wire"
)

// TestJoinDialogs is the table of a join's outcomes. testdata/joins.txt explains its notation.
func TestJoinDialogs(t *testing.T) { checkJoinDialogs(t, "testdata/joins.txt") }

func checkJoinDialogs(t *testing.T, file string) {
	table, err := os.ReadFile(file)
	must(t, err)
	for _, row := range strings.Split(strings.TrimSpace(string(table)), "\n\n")[1:] {
		title, want, _ := strings.Cut(row, "\n")
		lines := strings.Split(want, "\n")
		request := lines[0]
		got := holdJoinDialog(t, request, func(string) string {
			if len(lines) > 1 {
				lines = lines[1:]
			}
			if _, answer, ok := strings.Cut(lines[0], " > "); ok {
				return answer
			}
			return "silent"
		})
		if got != want {
			t.Errorf("%s\ngot:\n%s\nwant:\n%s", title, got, want)
		}
	}
}

// joinDialog is a directory and a host that record a gateway's questions about one request.
type joinDialog struct {
	*fakeDirectory
	host   *fakeHost
	traits []string // of the request

	mu      sync.Mutex
	answer  func(question string) string
	lines   []string
	askedAt time.Time
	members []wire.MemberID // in the order of their first mention
	last    directory.Location
}

func (d *joinDialog) has(trait string) bool { return slices.Contains(d.traits, trait) }

func (d *joinDialog) ask(words ...string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	question := strings.Join(strings.Fields(strings.Join(words, " ")), " ")
	answer := d.answer(question)
	d.lines = append(d.lines, "  "+wordIf(time.Since(d.askedAt) > 10*time.Millisecond, "later, ")+question+" > "+answer)
	d.askedAt = time.Now()
	return answer
}

func wordIf(holds bool, word ...any) string {
	if holds {
		return fmt.Sprint(word...)
	}
	return ""
}

func (d *joinDialog) member(id wire.MemberID) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if id != 0 && !slices.Contains(d.members, id) {
		d.members = append(d.members, id)
	}
	return wordIf(id != 0, "m", slices.Index(d.members, id)+1)
}

// shortName returns a room's name, or "new" for a random one.
func shortName(id wire.RoomID) string {
	if len(id.Name()) == 12 {
		return "new"
	}
	return id.Name()
}

// errorNamed returns an error with the code of that name, or nil.
func errorNamed(name string) *wire.Error {
	for code := wire.Code(1); code < 400; code++ {
		if code.String() == name {
			return wire.Refuse(code, "")
		}
	}
	return nil
}

func (d *joinDialog) PerUser(context.Context, string) (bool, error) {
	if d.has("no-hosts") {
		return false, errors.New("no host responds")
	}
	return d.has("per-user"), nil
}

func (d *joinDialog) Cached(wire.RoomID) (directory.Location, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.last, d.has("direct")
}

func (d *joinDialog) FindSeats(ctx context.Context, q directory.SeatQuery) (rooms []wire.RoomID, complete bool) {
	complete = true
	for word := range strings.FieldsSeq(d.ask("search", q.Name, d.member(q.Member), wordIf(q.Reclaim, "reclaim"))) {
		switch word {
		case "nothing":
		case "silent":
			<-ctx.Done()
			complete = false
		case "slowly":
			time.Sleep(3 * time.Second)
		case "incomplete":
			complete = false
		default:
			rooms = append(rooms, wire.Room("chat", word))
		}
	}
	return rooms, complete
}

func (d *joinDialog) Resolve(ctx context.Context, q directory.Request) (directory.Location, error) {
	if ctx.Err() != nil {
		return directory.Location{}, ctx.Err()
	}
	verbs := map[wire.Mode]string{wire.ModeJoin: "find", wire.ModeCreate: "create", wire.ModeJoinOrCreate: "open", wire.ModeAny: "match"}
	scopes := map[directory.Scope]string{
		directory.ScopeMatchmadeFirst: "matchmade-first", directory.ScopeMatchmade: "matchmade-only", directory.ScopeNew: "new-only",
	}
	words := []string{
		verbs[q.Mode], shortName(q.Room), d.member(q.Member), scopes[q.Scope], wordIf(q.Reclaim, "reclaim"),
		wordIf(q.After != 0, "after-", uint64(q.After)), wordIf(q.Not != "", "elsewhere"),
	}
	for _, id := range q.NotRooms {
		words = append(words, "not-"+shortName(id))
	}
	answer := d.ask(words...)
	if e := errorNamed(answer); e != nil {
		return directory.Location{}, e
	}
	if answer == "silent" {
		<-ctx.Done()
		return directory.Location{}, ctx.Err()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	at := d.host.at(q.Room, d.last.Epoch)
	at.Incarnation = d.last.Incarnation
	if !d.has("direct") {
		at.Epoch++
	}
	switch answer {
	case "found":
	case "recreated":
		at.Incarnation++
	case "dead":
		at.Node, at.Addr = "dead#1", "127.0.0.1:1"
	default:
		at.Room = wire.Room("chat", answer)
	}
	d.last = at
	return at, nil
}

// respond plays the host's part.
func (d *joinDialog) respond(a attachment) error {
	words := []string{"attach", shortName(a.Room), d.member(a.Member), wordIf(a.Tentative, "tentative"), wordIf(a.Creates, "creates")}
	for i, flag := range []string{"repeated", "reclaim", "existing", "take", "founder"} {
		words = append(words, wordIf(a.Seat.Has(1<<i), flag))
	}
	answer, slowly := strings.CutSuffix(d.ask(words...), " slowly")
	if slowly {
		time.Sleep(2 * time.Second)
	}
	refusal := func(code wire.Code) []byte {
		return peer.AppendRefused(nil, a.who(a.Generation), wire.Refuse(code, ""))
	}
	special := map[string][]byte{
		"not-here":      refusal(wire.CodeNone),
		"no-seat":       reason.NoSeat.Append(refusal(wire.CodeRoomFull)),
		"held":          peer.AppendHeldSeat(reason.HeldSeat.Append(refusal(wire.CodeBusy)), 77),
		"in-doubt":      reason.SeatInDoubt.Append(refusal(wire.CodeBusy)),
		"confirm":       reason.ConfirmResume.Append(refusal(wire.CodeBusy)),
		"creator-first": reason.CreatorFirst.Append(refusal(wire.CodeBusy)),
		"transferred":   next.Append(refusal(wire.CodeKicked)),
	}
	at, _ := d.Cached("")
	switch {
	case answer == "silent":
	case answer == "ok" && a.Why == peer.WhyResume:
		a.accept(a.Generation+1, at.Epoch, wire.HowResumed, 0)
	case answer == "ok":
		a.accept(a.Generation, at.Epoch, wire.HowJoined, 0)
	case answer == "link-breaks":
		a.link.Close(errors.New("on purpose"))
	case answer == "moves":
		return a.link.Send(peer.KindGone, peer.Gone{Handle: a.Handle, Epoch: at.Epoch}.Append(nil), nil)
	case special[answer] != nil:
		return a.link.Send(peer.KindRefused, special[answer], nil)
	case errorNamed(answer) != nil:
		a.refuse(errorNamed(answer))
	}
	return nil
}

func (d *joinDialog) serve(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case m := <-d.host.got:
			if m.kind != peer.KindAttach {
				continue
			}
			a, err := peer.DecodeAttach(m.body)
			if err == nil {
				err = d.respond(attachment{a, m.from, d.host})
			}
			if err != nil {
				return err
			}
		}
	}
}

// send sends the request. token is that of an earlier membership.
func (d *joinDialog) send(p *player, token []byte) {
	key, f := wire.JoinKey{ID: wire.Instance{1}}, wire.Join{Ref: 1, Mode: wire.ModeJoinOrCreate, Kind: "chat", Name: "a"}
	for _, trait := range d.traits {
		switch trait {
		case "resume":
			p.send(wire.Resume{Ref: 1, Token: token})
			return
		case "quick":
			f.Mode, f.Name = wire.ModeAny, ""
		case "create":
			f.Mode = wire.ModeCreate
		case "settings":
			p.send(wire.Settings{Ref: 1, ID: key.ID, Name: f.Name, Part: []byte("{}")})
			f.Mode, f.Name = wire.ModeCreate, ""
		case "spectate":
			f.Mode = wire.ModeSpectate
		case "repeated":
			key.Flags |= wire.JoinRepeated
		case "reclaim":
			key.Flags |= wire.JoinReclaim
		case "keyless":
			key.ID = wire.Instance{}
		}
	}
	p.sendBytes(key.Append(f.Append(nil)))
}

// outcome returns the frame that ends the request.
func (p *player) outcome() string {
	for {
		msg, err := p.read()
		must(p.t, err)
		switch wire.TypeOf(msg) {
		case wire.TypeJoined:
			return "joined"
		case wire.TypeLed:
			return "led"
		case wire.TypeError:
			f, err := wire.DecodeError(msg)
			must(p.t, err)
			return f.Code.String() + wordIf(f.Text != "", ": ", f.Text) + wordIf(f.RetryMS > 0, " (retry in ", f.RetryMS, " ms)")
		}
	}
}

// holdJoinDialog sends a request to a new gateway, and returns the dialog.
func holdJoinDialog(t *testing.T, request string, answer func(question string) string) (dialog string) {
	inBubble(t, func(t testing.TB) {
		d := &joinDialog{fakeDirectory: newDirectory(), host: startHost(t, "h#1"), traits: strings.Fields(request)}
		d.last = d.host.at("chat/a", 10)
		d.answer = func(question string) string {
			return map[bool]string{true: "ok", false: "found"}[strings.HasPrefix(question, "attach")]
		}
		runUntil(t, d.serve)
		n := start(t, identifiedAs(Identity{User: "ann"}), func(c *Config) {
			c.Directory, c.Limits.JoinWithin = d, 8*time.Second
			if d.has("maintenance") {
				c.Closed = func(string) *wire.Error { return errorNamed("maintenance") }
			}
		})
		var token []byte
		if d.has("resume") || d.has("direct") {
			first := n.connectCurrent()
			first.send(wire.Join{Ref: 1, Mode: wire.ModeJoin, Kind: "chat", Name: "a"})
			token = first.nextJoined().Token
			if d.has("resume") {
				must(t, first.ws.Close())
			}
			time.Sleep(time.Second)
		}
		p := n.connectCurrent()
		d.mu.Lock()
		d.answer, d.lines, d.members, d.askedAt = answer, []string{request}, nil, time.Now()
		d.mu.Unlock()
		d.send(p, token)
		outcome := p.outcome()
		d.mu.Lock()
		defer d.mu.Unlock()
		dialog = strings.Join(append(d.lines, "  = "+outcome), "\n")
	})
	return dialog
}
