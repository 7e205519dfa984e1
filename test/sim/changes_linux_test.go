package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// TestScriptedChanges checks G15 for every change, durability, channel and moment: data arrives whole, or is refused with an
// error to its sender, or is kept where the operator is told of it. A field that the game has removed from what
// outsiders send is ignored instead. Each cell has rooms of its own, which send a message only if that is the cell's channel.
//
// Without LIMPET_SIM_LARGE, it runs a sample.
func TestScriptedChanges(t *testing.T) {
	total := map[fate]int{}
	for i, m := range moments {
		for j, d := range []rooms.Durability{rooms.Journal(), rooms.Checkpoint(time.Second)} {
			inSample := func(x change, n int, ch channel) bool {
				switch {
				case strings.HasPrefix(x.name, "Durability"):
					return ch.name == "state" || ch.name == "task"
				case x.option:
					return ch.name == "state" && n%len(moments) == i
				case x.removes && m.byOld && ch.outside:
					return true
				}
				return ch.stored || x.name == "field added" || n%len(moments) == i
			}
			switch {
			case os.Getenv("LIMPET_SIM_LARGE") != "":
				inSample = func(change, int, channel) bool { return true }
			case i%2 == j, testing.Short() && m.name != "unload" && m.name != "rollback by handover":
				continue
			}
			t.Run(m.name+[]string{"/journal", "/checkpoint"}[j], func(t *testing.T) {
				runScript(t, m.hosts, func(s *script) { s.tryChanges(m, d, inSample, total) })
			})
		}
	}
	t.Log("cells:", total)
}

// A new option or sort of route needs a row in the table, and an exception needs its sentence in the manual.
func TestChangesAreComplete(t *testing.T) {
	for f := range reflect.TypeFor[rooms.Kind]().Fields() {
		sets := func(o kindOption) bool { return strings.Fields(o.name)[0] == f.Name }
		if !slices.ContainsFunc(kindOptions, sets) && !slices.Contains(notOptions, f.Name) {
			t.Errorf("kindOptions lacks Kind.%s", f.Name)
		}
	}
	read := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	_, exceptions, _ := strings.Cut(read("../../docs/reference/failures.md"), "## Exceptions in a deploy")
	for _, ch := range channels {
		ofRollout := ch.name == "lead" // only 0.13.0 starts one, so the changelog has its exception
		if !ofRollout && !strings.Contains(exceptions, ch.exception) {
			t.Errorf("the manual's exceptions lack %q", ch.exception)
		}
	}
	files, _ := filepath.Glob("../../rooms/*.go") // the pattern is valid
	constructor := regexp.MustCompile(`(?m)^func (On\w+)\[`)
	for _, file := range files {
		for _, found := range constructor.FindAllStringSubmatch(read(file), -1) {
			keepsData := found[1] != "OnSpectate" && found[1] != "OnFailure" // the latter makes a route for replies
			if keepsData && !slices.ContainsFunc(channels, func(ch channel) bool { return ch.routes == found[1] }) {
				t.Errorf("channels lacks rooms.%s", found[1])
			}
		}
	}
}

// tryChanges runs the cells of one moment and durability in one cluster, and adds their fates to total.
func (s *script) tryChanges(m deployMoment, d rooms.Durability, inSample func(change, int, channel) bool, total map[fate]int) {
	book := &customs{released: make(chan struct{}), fates: map[string]fate{}}
	w, author, emptyAfter := &docks{builds: map[string][2]dockBuild{}}, 1, time.Hour
	if m.byOld {
		author = 0
	}
	if m.unloads {
		emptyAfter = docksUnloadAfter
	}
	var cells []*cell
	for i, x := range allChanges(book, d, emptyAfter) {
		if x.to.kind.OneWay && m.checked {
			continue
		}
		kind, before := fmt.Sprint("k", i), len(cells)
		x.from.kind.Name, x.to.kind.Name = kind, kind
		w.builds[kind] = [2]dockBuild{x.from, x.to}
		for j, ch := range channels {
			if inSample(x, i+j, ch) {
				cells = append(cells, &cell{
					s: s, customs: book, change: x, channel: ch, id: kind + "/" + ch.name,
					author: author, build: w.builds[kind][author], own: s.hosts[author], other: s.hosts[1-author],
				})
			}
		}
		if len(cells) > before {
			w.names = append(w.names, kind)
		}
	}
	forAll := func(f func(*cell)) {
		var running errgroup.Group
		running.SetLimit(64)
		for _, c := range cells {
			running.Go(func() error { f(c); return nil })
		}
		s.must(running.Wait())
	}
	defer forAll((*cell).disconnect)

	s.nextBuild = func() int { return 0 }
	s.serveKindsOf(w)
	for _, n := range s.hosts[1:] {
		s.switchBuild(n, 1)
	}
	forAll(func(c *cell) { c.run(c.channel.before) })
	m.happen(s)
	close(book.released)
	forAll(func(c *cell) { c.run(c.channel.after) })
	time.Sleep(25 * time.Second) // data waits for a build that reads it
	forAll((*cell).findKept)
	if !m.gone {
		s.finishDeploy(cells)
	}
	for _, c := range cells {
		got := book.fateOf(c.id)
		if total[got]++; !c.allows(m, got) {
			s.t.Errorf("%s, %s: the data of %s is %s; last error: %v", c.change.name, c.channel.name, c.id, got, c.err)
		}
	}
	s.wantNoPanic()
}

// finishDeploy gives the first host the new build too, if data still waits for that.
func (s *script) finishDeploy(cells []*cell) {
	waiting := slices.DeleteFunc(slices.Clone(cells), func(c *cell) bool { return c.customs.fateOf(c.id) != crateMissing })
	if len(waiting) == 0 {
		return
	}
	s.switchBuild(s.hosts[0], 1)
	time.Sleep(10 * time.Second)
	for _, c := range waiting {
		if c.channel.name == "refund" {
			c.run(c.channel.after)
		}
	}
	time.Sleep(15 * time.Second)
	for _, c := range waiting {
		c.findKept()
	}
}

// wantNoPanic checks the logs, because a room that recovers from the store hides a panic from its cell.
func (s *script) wantNoPanic() {
	s.history.mu.Lock()
	defer s.history.mu.Unlock()
	for _, l := range s.lines {
		if strings.Contains(l.text, "panic: ") {
			s.t.Errorf("a host logs %.400s", l.text)
			return
		}
	}
}

// cell sends one crate through one channel of a changed kind.
type cell struct {
	s          *script
	customs    *customs
	change     change
	channel    channel
	id         string // of its crate, and the start of its rooms' IDs
	author     int    // the build that writes the crate
	build      dockBuild
	own, other *node // hosts that start with that build, and with the other

	rooms  []string
	client *client.Client
	err    error
}

// allows reports whether a fate keeps the guarantee.
func (c *cell) allows(m deployMoment, f fate) bool {
	volatile := c.build.kind.Durability == rooms.None()
	switch {
	case f == crateWhole:
		return true
	case c.change.harmless:
		return false
	case c.change.removes && m.byOld && c.channel.outside: // G21: its sender must not be refused
		return f == crateCut
	case f == crateCut:
		return c.channel.exception != ""
	case f == crateMissing && c.channel.name == "lead" && c.change.name == "field retyped":
		return true // the member's data does not decode, and it has no room to return to
	case f == crateMissing:
		// A room without durability promises nothing, and a sender learns of its end only while it is loaded.
		mayHaveEnded := c.change.from.kind.Durability == rooms.None() || c.change.to.kind.Durability == rooms.None()
		return volatile || (mayHaveEnded && c.channel.name == "refund")
	case f == crateKept && c.channel.stored:
		return m.gone || volatile
	}
	return true
}

func (c *cell) run(step func(*cell) error) {
	if step != nil && c.err == nil {
		c.err = step(c)
		c.customs.sent(c.id, c.err)
	}
}

func (c *cell) crate() any     { return c.build.pack(c.id) }
func (c *cell) home() string   { return c.place(c.id+".home", c.own) }
func (c *cell) away() string   { return c.place(c.id+".away", c.other) }
func (c *cell) unborn() string { return c.id + ".new" }

// place creates a room on a host, when the cell first needs it.
func (c *cell) place(room string, n *node) string {
	if !slices.Contains(c.rooms, room) {
		c.rooms = append(c.rooms, room)
		err := c.create(room, nil)
		c.customs.sent(c.id, err) // some options forbid it
		if err == nil {
			c.move(room, n)
		}
	}
	return room
}

// move tries to migrate a room. The host may refuse it, or have it already.
func (c *cell) move(room string, n *node) {
	_ = c.post("/v1/move", fmt.Sprintf(`{"room":%q,"to":%q}`, room, n.name))
}

// post repeats a request for some seconds, while it certainly has had no effect.
func (c *cell) post(path, body string) error {
	for try := 1; ; try++ {
		res := c.s.callNode(c.s.gateways[0], http.MethodPost, path, "", body)
		if res.ok() {
			return nil
		}
		if !res.notDone() || try == 4 {
			return errors.New(res.String())
		}
		time.Sleep(time.Second)
	}
}

func (c *cell) create(room string, settings any) error {
	id := wire.RoomID(room)
	request := map[string]any{"kind": id.Kind(), "name": id.Name()}
	if settings != nil {
		request["settings"] = settings
	}
	return c.post("/api/v1/rooms", string(mustJSON(request)))
}

func typedJSON(v any) []byte {
	data, err := rooms.Encode(v)
	if err != nil {
		panic(err)
	}
	return data
}

func (c *cell) command(room string, v any) error {
	return c.post(commandPath(room), string(typedJSON(v)))
}

// audit has home inspect the crate in its state. That crate has been confirmed, so an error is no refusal.
func (c *cell) audit() error {
	_ = c.command(c.home(), Errand{Verb: "audit"})
	return nil
}

// refund has away send back the crate that it was offered, once that has arrived.
func (c *cell) refund() error {
	for range 10 {
		if c.command(c.away(), Errand{Verb: "refuse"}) == nil || c.customs.fateOf(c.id) != crateMissing {
			break
		}
		time.Sleep(time.Second)
	}
	return nil
}

// callRoute has the HTTP route of a build run an errand.
func (c *cell) callRoute(build int, verb, room string) error {
	query := url.Values{"build": {fmt.Sprint(build)}, "verb": {verb}, "id": {c.id}, "to": {room}}
	web := &http.Client{Transport: &http.Transport{DialContext: c.s.newPlayer(c.id).dial}}
	defer web.CloseIdleConnections()
	for {
		req, err := http.NewRequest(http.MethodPost, "http://"+c.s.gateways[0].ip+playersPort+"/script?"+query.Encode(), nil)
		if err != nil {
			return err
		}
		switch res := roundTrip(web, req); res.status {
		case http.StatusOK:
			return nil
		case http.StatusMisdirectedRequest, http.StatusTooManyRequests:
			time.Sleep(20 * time.Millisecond)
		default:
			return errors.New(res.String())
		}
	}
}

const cellTimeout = 15 * time.Second

func (c *cell) connect(ctx context.Context, user string) (err error) {
	user = cmp.Or(user, c.id)
	c.client, err = client.Dial(ctx, client.Config{
		URLs: c.s.gatewayURLs(), Token: playerToken(user), NetDial: c.s.newPlayer(user).dial,
		OnEvent: func(_ *client.Room, e client.Event) {
			if _, failed := e.(*client.Failed); failed {
				c.customs.note(c.id, crateRefused)
			}
		},
	})
	return err
}

func (c *cell) disconnect() {
	if c.client != nil {
		c.client.Close()
	}
}

func (c *cell) join(user, room string, data []byte) (*client.Room, error) {
	ctx, cancel := context.WithTimeout(context.Background(), cellTimeout)
	defer cancel()
	if err := c.connect(ctx, user); err != nil {
		return nil, err
	}
	return c.client.Join(ctx, wire.ModeJoin, wire.RoomID(room).Kind(), wire.RoomID(room).Name(), data)
}

func (c *cell) createAsPlayer() error {
	ctx, cancel := context.WithTimeout(context.Background(), cellTimeout)
	defer cancel()
	if err := c.connect(ctx, ""); err != nil {
		return err
	}
	_, err := c.client.Create(ctx, c.build.kind.Name, "", mustJSON(c.crate()), nil)
	return err
}

// findKept looks for a crate that has not arrived whole, as an operator would: in a failed call, in a room that does not
// load, and in the copy of a room that has lost data.
func (c *cell) findKept() {
	got := c.customs.fateOf(c.id)
	if mayBeKept := got == crateMissing || (got == crateCut && c.channel.stored); !mayBeKept {
		return
	}
	for _, room := range c.rooms {
		var failed api.FailedCalls
		err := c.s.get(c.s.gateways[0], "/v1/failed?room="+room, &failed)
		broken := err != nil && strings.Contains(err.Error(), wire.CodeRoomBroken.String())
		copied := len(c.s.copiesOf(c.s.r, room, api.CauseLoss, api.CauseEnd)) > 0
		if len(failed.Calls) > 0 || broken || copied {
			c.customs.mu.Lock()
			c.customs.fates[c.id] = crateKept
			c.customs.mu.Unlock()
		}
	}
}
