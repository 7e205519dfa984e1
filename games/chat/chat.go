// Package chat is a sample chat room with names, a limited history and a rate
// limit per member.
//
// Members join with {"name":"ann"} and send a [Say] for each line. All members see the
// [State]: the latest lines and the member list. A backend can create a room with
// [Settings], and post lines with the command [Say]. The web client is
// web/demo/chat.js.
package chat

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/limpet-games/limpet/rooms"
)

// Limits of a chat room.
const (
	MaxLines = 200 // length of the history
	MaxText  = 500 // bytes per line
	MaxName  = 24  // bytes per name

	// Burst and Pace define the rate limit: a member may send Burst lines
	// immediately, and one more line every Pace.
	Burst = 10
	Pace  = 500 * time.Millisecond
)

// Host is the name on lines that a backend posts.
const Host = "host"

// Kind returns the chat's room kind.
func Kind() rooms.Kind {
	return rooms.Kind{
		Name:       "chat",
		New:        func() rooms.Handler { return &chat{state: State{Members: map[rooms.MemberID]*Talker{}}} },
		MaxMembers: 200,
		CreatedBy:  rooms.Clients,
		Durability: rooms.Checkpoint(time.Second),
		Routes: []rooms.Route{
			rooms.OnInput((*chat).talk), rooms.OnConfigure((*chat).configure), rooms.OnCommand((*chat).post),
			rooms.OnInput((*chat).talkText), rooms.OnCommand((*chat).postText),
		},
	}
}

// State is the state of a chat room. It is both saved and shared with all
// members.
type State struct {
	Lines   []Line
	Said    uint64 `share:"-"` // total number of lines posted
	Members map[rooms.MemberID]*Talker
}

// Line is one line of the chat. Its JSON field names are also used in
// checkpoints.
type Line struct {
	N    uint64    `json:"n" share:"key"` // sequence number within the room
	Name string    `json:"name"`
	Text string    `json:"text"`
	At   time.Time `json:"at"`
}

// Talker is a member's name and rate limit. The rate limit is part of the saved
// state: after a crash, clients resend their lost lines in a burst, and need
// the budget that they had at the checkpoint.
type Talker struct {
	Name  string
	Left  float64   `share:"-"` // lines that it may send now
	Since time.Time `share:"-"`
}

type (
	// Say is a member's input, or a backend's command.
	Say struct {
		Text string `json:"text"`
	}
	// Posted is the response to that command.
	Posted struct {
		Said uint64 `json:"said"` // total number of lines
	}
	// Settings configures a room that a backend creates.
	Settings struct {
		Welcome string `json:"welcome"` // the first line
	}
)

type chat struct {
	rooms.Base
	state State
}

func (c *chat) State() any         { return &c.state }
func (c *chat) Shared() rooms.View { return &c.state }

// Measure publishes the number of lines as a metric.
func (c *chat) Measure(_ rooms.Room, set func(string, float64)) { set("lines", float64(c.state.Said)) }

// Join decodes the join data itself, to refuse bad JSON in its own words. A game that
// does not need that uses [rooms.OnJoin], as package arena does.
func (c *chat) Join(r rooms.Room, m rooms.Member, data []byte) error {
	var in struct{ Name string }
	if len(data) > 0 && json.Unmarshal(data, &in) != nil {
		return rooms.Refuse("join data must be a JSON object with name")
	}
	name := clean(in.Name, MaxName)
	if name == "" {
		name = clean(m.User(), MaxName)
	}
	if name == "" || name == Host {
		name = "guest"
	}
	c.state.Members[m.ID()] = &Talker{Name: c.unused(name), Left: Burst, Since: r.Now()}
	return nil
}

// unused returns name, with a number appended if it is already taken.
func (c *chat) unused(name string) string {
	taken := map[string]bool{}
	for _, t := range c.state.Members {
		taken[t.Name] = true
	}
	try := name
	for n := 2; taken[try]; n++ {
		try = name + " " + strconv.Itoa(n)
	}
	return try
}

func (c *chat) Leave(_ rooms.Room, m rooms.Member, _ rooms.Reason) { delete(c.state.Members, m.ID()) }

func (c *chat) talk(r rooms.Room, m rooms.Member, in Say) error {
	text, talker := clean(in.Text, MaxText), c.state.Members[m.ID()]
	if text == "" {
		return rooms.Refuse("the message is empty")
	}
	if !talker.allow(r.Now()) {
		return rooms.Refuse("slow down: your message was not sent")
	}
	c.say(r, talker.Name, text)
	return nil
}

// configure posts the backend's welcome line.
func (c *chat) configure(r rooms.Room, in Settings) error {
	if clean(in.Welcome, MaxText) == "" {
		return rooms.Refuse("settings must be a JSON object with welcome")
	}
	c.say(r, Host, clean(in.Welcome, MaxText))
	return nil
}

// post posts a line from the backend.
func (c *chat) post(r rooms.Room, in Say) (Posted, error) {
	text := clean(in.Text, MaxText)
	if text == "" {
		return Posted{}, rooms.Refuse("the message is empty")
	}
	c.say(r, Host, text)
	return Posted{c.state.Said}, nil
}

func (c *chat) say(r rooms.Room, name, text string) {
	s := &c.state
	s.Said++
	if len(s.Lines) == MaxLines {
		s.Lines = append(s.Lines[:0], s.Lines[1:]...)
	}
	s.Lines = append(s.Lines, Line{N: s.Said, Name: name, Text: text, At: r.Now().UTC()})
}

// allow reports whether the member may send a line now, and if so charges it to
// the budget.
func (t *Talker) allow(now time.Time) bool {
	t.Left = min(Burst, t.Left+float64(now.Sub(t.Since))/float64(Pace))
	t.Since = now
	if t.Left < 1 {
		return false
	}
	t.Left--
	return true
}

// clean returns s as a single line of at most limit bytes, without control
// characters.
func clean(s string, limit int) string {
	s = strings.Map(func(r rune) rune {
		switch {
		case r == utf8.RuneError:
			return -1
		case unicode.IsSpace(r):
			return ' '
		case unicode.IsControl(r):
			return -1
		}
		return r
	}, s)
	s = strings.TrimSpace(s)
	for len(s) > limit {
		_, n := utf8.DecodeLastRuneInString(s)
		s = s[:len(s)-n]
	}
	return strings.TrimSpace(s)
}
