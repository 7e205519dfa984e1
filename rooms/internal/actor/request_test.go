package actor

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/wire"
)

// teller is a script that answers requests.
type teller struct{ *script }

func (c teller) Request(r rooms.Room, m rooms.Member, data []byte) ([]byte, error) {
	c.note("request:%d:%s", m.ID(), data)
	what, text, _ := strings.Cut(string(data), " ")
	switch what {
	case "refuse":
		return nil, rooms.Refuse(text)
	case "fail":
		return nil, errors.New(text)
	case "panic":
		panic(text)
	case "long":
		return make([]byte, wire.MaxPayload+1), nil
	case "kick":
		r.Kick(m, text)
	case "say":
		m.Send([]byte(text))
	}
	return append(data, '!'), nil
}

func openTeller(t *testing.T, d rooms.Durability) *stage {
	return open(t, &script{}, func(c *Config) {
		h := c.Kind.New().(*script)
		c.Kind.Durability = d
		c.Kind.New = func() rooms.Handler { return teller{h} }
		c.Kind.Routes = playRoutesAnd(rooms.OnRequest(teller.Request))
	})
}

// succeeds restores the room as another copy that answers requests.
func (st *stage) succeeds(body []byte, change func(*Config)) *stage {
	s := &script{}
	return st.again(body, s, func(c *Config) {
		c.Kind.New = func() rooms.Handler { return teller{s} }
		c.Kind.Routes = playRoutesAnd(rooms.OnRequest(teller.Request))
		if change != nil {
			change(c)
		}
	})
}

// request sends a request, and makes the checkpoint that its response needs.
func (st *stage) request(n, answered wire.Input, text string) {
	if st.asks(n, answered, text); st.responses.NeedsCheckpoint() {
		st.saves()
	}
}

func (st *stage) asks(n, answered wire.Input, text string) {
	m := st.members.Get(1)
	st.Request(st.now, st.a, peer.Who{Handle: 1, Member: 1, Generation: m.Gen}, n, answered, []byte(text))
}

func TestRequestsAreInputsWithAnswers(t *testing.T) {
	st := openTeller(t, rooms.Checkpoint(time.Second))
	st.joins(st.a, 1)
	for i, c := range []struct{ text, want string }{
		{"buy", "answer1:none:buy!"},
		{"say hello", "1:hello all=answer2:none:say hello!"},
		{"refuse not your turn", "answer3:refused:not your turn"},
		{"fail here", "answer4:refused:the room rejected th"},
		{"long", "answer5:too_big:the response exceeds"},
	} {
		st.request(wire.Input(i+1), 0, c.text)
		st.want(st.a, "all="+c.want)
	}
	st.input(st.a, 1, 1, 6, "left")
	st.request(8, 0, "too early")
	st.want(st.a, "tell:1.1=expect7")
	st.request(7, 0, "kick now")
	st.called("request:1:buy request:1:say hello request:1:refuse not your turn request:1:fail here request:1:long " +
		"input:1:left request:1:kick now leave:1:2")
	st.want(st.a, "") // until the kick is stored
	if st.responses.Has(1) {
		t.Errorf("answers to a member that is gone are kept: %+v", st.responses)
	}
}

func TestAnswersAreRepeatedUntilTheyHaveArrived(t *testing.T) {
	st := openTeller(t, rooms.Checkpoint(time.Second))
	st.joins(st.a, 1)
	for n := range wire.Input(4) {
		st.request(n+1, n/3, "buy")
	}
	st.want(st.a, "all=answer1:none:buy! all=answer2:none:buy! all=answer3:none:buy! all=answer4:none:buy!")
	st.request(1, 0, "")
	st.request(3, 0, "")
	st.want(st.a, "all=answer1:answer_lost:the request was hand all=answer3:none:buy!")
	body := st.saves()

	next := st.succeeds(body, nil)
	next.attach(next.a, 1, 1, peer.WhyReattach, wire.Position{})
	next.a.took()
	next.request(3, 2, "")
	next.request(2, 2, "")
	next.want(next.a, "all=answer3:none:buy! all=answer2:answer_lost:the request was hand")
	next.called("back:1 sync:1")

	w := peer.Attach{Handle: 1, Member: 1, Generation: 1, Why: peer.WhyResume, Incarnation: 3}
	w.Instance[0] = 99 // the page was loaded anew, and counts from 1
	next.Attach(next.now, next.a, w)
	next.a.took()
	next.request(1, 0, "anew")
	next.want(next.a, "all=answer1:none:anew!")

	next.now = next.now.Add(next.cfg.Kind.Grace + 2*disconnectTimeout)
	next.Flush(next.now)
	if next.saves(); len(next.contents().Answers) > 0 {
		t.Errorf("answers that nobody can ask for any more are kept: %+v", next.responses)
	}
}

func TestRequestsThatGetNoAnswer(t *testing.T) {
	plain := open(t, &script{}, nil)
	plain.joins(plain.a, 1)
	plain.request(1, 0, "buy")
	plain.want(plain.a, "all=answer1:bad_request:rooms of this kind d")
	plain.called("")

	st := openTeller(t, rooms.Checkpoint(time.Second))
	st.joins(st.a, 1)
	body := st.saves()
	st.request(1, 0, "panic now")
	if st.Failure() == nil {
		t.Fatal("the room has not failed")
	}
	p, _ := st.Calls().Poisoned()
	next := st.succeeds(body, func(c *Config) { c.Poisoned = []poison.ID{p} })
	next.attach(next.a, 1, 1, peer.WhyReattach, wire.Position{})
	next.a.took()
	next.request(1, 0, "panic now")
	next.want(next.a, "all=answer1:input_failed:the room's handler f")
}

func TestRequestsAreReplayed(t *testing.T) {
	st := openTeller(t, rooms.Journal())
	body := st.saves()
	base := st.Commit().LastEntry()
	st.Entries()
	st.joins(st.a, 1)
	st.request(1, 0, "say hello")
	st.input(st.a, 1, 1, 2, "and")
	_, entries := st.Entries()

	next := st.succeeds(body, func(c *Config) { c.Journal, c.JournalBase = entries, base })
	if next.Recovery().Diverged() != "" {
		t.Error(next.Recovery().Diverged())
	}
	next.attach(next.a, 1, 1, peer.WhyReattach, wire.Position{Epoch: st.cfg.Epoch})
	next.a.took()
	next.request(1, 0, "")
	next.want(next.a, "all=answer1:none:say hello!")

	older := st.again(body, &script{}, func(c *Config) { c.Journal, c.JournalBase = entries, base })
	if got := older.members.Get(1); got == nil || got.Applied != 2 {
		t.Errorf("a build without requests has member %+v", got)
	}
}

func TestResponseWaitsForItsCheckpoint(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.Checkpoint(time.Hour), rooms.Journal().Degrading()} {
		st := openTeller(t, d)
		st.joins(st.a, 1)
		st.Degrade(st.now)
		_, earlier, _ := st.Encoder().Encode()
		st.asks(1, 0, "say hello")
		st.asks(1, 0, "say hello") // a duplicate must not get ahead
		st.Leave(st.now, st.a, st.members.Get(1).Who(), 2)
		st.Saved(st.now, earlier)
		st.want(st.a, "all=1:hello")
		if !st.Urgent() || !st.PlayerAwaitsMessages() || !st.AwaitsCheckpoint() {
			t.Error("nothing asks for a checkpoint")
		}
		st.saves()
		if got := st.a.took(); !strings.HasPrefix(got, "tell:1.1=answer1:none:say hello!") || !strings.Contains(got, " left:") {
			t.Errorf("after the checkpoint, the member gets %q; want the response, and then the end", got)
		}
	}
}

func TestResponseOfAHandoverWaitsForACheckpoint(t *testing.T) {
	st := openTeller(t, rooms.Checkpoint(time.Hour))
	st.joins(st.a, 1)
	st.asks(1, 0, "buy")
	body, _, _ := st.Encoder().Encode()
	packed, err := st.Pack(st.now)
	if err != nil {
		t.Fatal(err)
	}
	next := st.succeeds(body, func(c *Config) { c.MigrationState = packed })
	next.attach(next.a, 1, 1, peer.WhyReattach, wire.Position{})
	next.a.took()
	next.asks(1, 0, "buy")
	next.want(next.a, "")
	next.saves()
	next.want(next.a, "all=answer1:none:buy!")
}

func TestHeldResponsesAreBounded(t *testing.T) {
	st := openTeller(t, rooms.Checkpoint(time.Second))
	st.joins(st.a, 1)
	long := strings.Repeat("x", 16_000)
	for n := range wire.Input(2 * maxHeldResponseBytes / len(long)) {
		st.asks(n+1, 0, long)
	}
	if held := st.responses.Held(); held != maxHeldResponseBytes/(len(long)+1) {
		t.Errorf("%d responses are held", held)
	}
	if got := st.a.took(); !strings.HasPrefix(got, "all=answer1:answer_lost") || strings.Contains(got, ":none:") {
		t.Errorf("the member gets %.100q, want errors for the oldest requests", got)
	}
}
