package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// remark asks a salon to send a message.
type remark struct {
	Class     client.Class
	Audience  string   // "all", "others" or "only"
	Users     []string // for "only"; may name a user twice, or one who is no member
	Oversized bool
}

// utterance is a salon's message.
type utterance struct {
	// Counts has a key for each recipient: the number of reliable messages for it so far, including this one.
	Counts  map[string]int
	Sync    bool
	Padding string
}

// salon is a room that sends messages of every class to every sort of audience.
type salon struct {
	rooms.Base
	counts      map[string]int // by user
	syncPadding int            `cbor:"-"`
}

func (h *salon) State() any { return &h.counts }

func (h *salon) Sync(_ rooms.Room, m rooms.Member) {
	m.Send(mustJSON(utterance{map[string]int{m.User(): h.counts[m.User()]}, true, strings.Repeat(" ", h.syncPadding)}))
}

// Start sends while the members of a migrated room have yet to follow it.
func (h *salon) Start(r rooms.Room, _ rooms.Start) {
	for m := range r.Members {
		h.say(r, m, remark{Class: client.Latest, Audience: "all"})
		h.say(r, m, remark{Class: client.Latest, Audience: "others"})
	}
}

func (h *salon) Request(_ rooms.Room, m rooms.Member, _ []byte) ([]byte, error) {
	return json.Marshal(h.counts[m.User()])
}

func (h *salon) remark(r rooms.Room, from rooms.Member, in remark) error {
	h.say(r, from, in)
	return nil
}

func (h *salon) say(r rooms.Room, from rooms.Member, in remark) {
	audience, recipients := in.recipients(r, from)
	if in.Oversized {
		audience.Send(make([]byte, wire.MaxPayload+1))
		return
	}
	u := utterance{Counts: map[string]int{}}
	for m := range r.Members {
		if !slices.Contains(recipients, m) {
			continue
		}
		if in.Class == client.Reliable {
			h.counts[m.User()]++
		}
		u.Counts[m.User()] = h.counts[m.User()]
	}
	switch in.Class {
	case client.Reliable:
		audience.Send(mustJSON(u))
	case client.Latest:
		audience.Latest(uint32(len(recipients)), mustJSON(u))
	case client.Ephemeral:
		audience.Ephemeral(mustJSON(u))
	}
}

// recipients returns the remark's audience, and the members that it must consist of.
func (in remark) recipients(r rooms.Room, from rooms.Member) (rooms.Audience, []rooms.Member) {
	all := slices.Collect(r.Members)
	switch in.Audience {
	case "all":
		return r.All(), all
	case "others":
		return r.AllBut(from), slices.DeleteFunc(all, func(m rooms.Member) bool { return m == from })
	}
	named := make([]rooms.Member, len(in.Users))
	for i, user := range in.Users {
		named[i] = memberNamed(r, user)
	}
	return r.Only(named...), named
}

// memberNamed returns a user's member, or nil.
func memberNamed(r rooms.Room, user string) rooms.Member {
	for m := range r.Members {
		if m.User() == user {
			return m
		}
	}
	return nil
}

// audiences checks that a message reaches only its audience, that each recipient gets the reliable ones once and in
// order unless it is told of a loss and synced, and that no other message overtakes them.
type audiences struct {
	s    *simulation
	kind rooms.Kind
}

const salonGuests = 5

func newAudiences(s *simulation, r random) workload {
	padding := pick(r, []int{0, 10 << 10})
	return &audiences{s, rooms.Kind{
		Name: "salon", New: func() rooms.Handler { return &salon{counts: map[string]int{}, syncPadding: padding} },
		Routes: []rooms.Route{rooms.OnInput((*salon).remark), rooms.OnRequest((*salon).Request)}, Grace: longGrace, ResumeMessages: pick(r, []int{4, 1024}),
		Durability: pick(r, []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()}),
	}}
}

func (w *audiences) kinds(*process) []rooms.Kind { return []rooms.Kind{w.kind} }

func (w *audiences) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	for i := range salonGuests {
		r := r.fork()
		wg.Go(func() { w.talk(ctx, r, fmt.Sprint("talker-", i)) })
	}
	wg.Wait()
}

func (w *audiences) talk(ctx context.Context, r random, user string) {
	h := &hearer{s: w.s, user: user}
	t, err := w.s.newPlayer(user).open("salon/s1", nil, nil, h.onEvent)
	if err != nil {
		w.s.failf(user, "cannot join: %v", err)
		return
	}
	defer t.Close()
	for r.pause(ctx, 0, 2*time.Second) {
		in := remark{
			Class:    pick(r, []client.Class{client.Reliable, client.Reliable, client.Latest, client.Ephemeral}),
			Audience: pick(r, []string{"all", "others", "only", "only"}), Oversized: r.oneIn(50),
		}
		for range r.IntN(salonGuests + 2) {
			in.Users = append(in.Users, fmt.Sprint("talker-", r.IntN(salonGuests+1)))
		}
		if _, err := t.room.Send(mustEncode(in)); err != nil {
			w.s.failf(user, "cannot send: %v", err)
			return
		}
	}
	time.Sleep(propagationTime) // until the others' last remarks have arrived
	sent, err := t.ask(nil)
	h.mu.Lock()
	defer h.mu.Unlock()
	if err != nil || !h.synced || sent != fmt.Sprint(h.heard) {
		w.s.failf(user, "has heard %d messages (synced: %t), but the room has sent it %s (%v)", h.heard, h.synced, sent, err)
	}
}

// hearer checks the messages of one member.
type hearer struct {
	s    *simulation
	user string

	mu     sync.Mutex
	synced bool // no loss has been reported since the last Sync
	heard  int  // reliable messages, if synced
}

func (h *hearer) onEvent(_ *client.Room, e client.Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch e := e.(type) {
	case *client.Gap, *client.Rewound:
		h.synced = false
	case *client.Message:
		h.hear(e)
	}
}

func (h *hearer) hear(m *client.Message) {
	var u utterance
	err := json.Unmarshal(m.Payload, &u)
	count, addressed := u.Counts[h.user]
	switch {
	case err != nil || !addressed:
		h.s.failf(h.user, "got a message that is not for it: %.200q", m.Payload)
	case !h.synced:
		h.synced, h.heard = u.Sync, count
	case m.Class == client.Reliable && !u.Sync:
		if count != h.heard+1 {
			h.s.failf(h.user, "got reliable message %d after %d", count, h.heard)
		}
		h.heard = count
	case count > h.heard:
		h.s.failf(h.user, "has heard %d reliable messages, and got one that follows number %d: %.200q", h.heard, count, m.Payload)
	}
	h.s.count("addressed messages", 1)
}

// ask sends a request, and waits for its response through any fault.
func (t *tab) ask(payload []byte) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), retryFor)
	defer cancel()
	answer, err := t.room.Request(ctx, payload)
	return string(answer), err
}

func mustEncode(v any) []byte {
	b, err := rooms.Encode(v)
	if err != nil {
		panic(err)
	}
	return b
}
