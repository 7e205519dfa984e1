// Package chat is a sample chat room with names, a limited history and a rate
// limit per member.
//
// Members join with {"name":"ann"} and send a [Say] for each line. All members see the
// [State]: the latest lines and the member list. A backend can create a room with
// [Settings], and post lines with the command [Say]. The web client is
// web/demo/chat.js.
package chat

import (
	"cmp"
	"encoding/json"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/limpet-games/limpet/games/internal/text"
	"github.com/limpet-games/limpet/rooms"
)

// Limits of a chat room.
const (
	MaxLines = 200 // length of the history
	MaxText  = 500 // characters per line
	MaxName  = 24  // characters per name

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
			rooms.OnJoin((*chat).join),
			rooms.OnInput((*chat).talk), rooms.OnConfigure((*chat).configure), rooms.OnCommand((*chat).post),
			rooms.OnInput((*chat).talkText), rooms.OnCommand((*chat).postText), rooms.OnInput((*chat).rename),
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
	// Rename is an input: a member takes another name.
	Rename struct {
		Name string `json:"name"`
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

// join decodes the join data itself, to refuse bad JSON in its own words. A game that
// does not need that takes a struct, as package arena does.
func (c *chat) join(r rooms.Room, m rooms.Member, data []byte) error {
	var in struct{ Name string }
	if len(data) > 0 && json.Unmarshal(data, &in) != nil {
		return rooms.Refuse("join data must be a JSON object with name")
	}
	c.state.Members[m.ID()] = &Talker{Name: c.nameFor(m, in.Name), Left: Burst, Since: r.Now()}
	return nil
}

func (c *chat) rename(_ rooms.Room, m rooms.Member, in Rename) error {
	c.state.Members[m.ID()].Name = c.nameFor(m, in.Name)
	return nil
}

// nameFor returns the name of a member who has chosen one, or none. It appends a number if another member has that name.
func (c *chat) nameFor(m rooms.Member, chosen string) string {
	name := cmp.Or(text.Name(chosen, MaxName), text.User(m.User(), MaxName))
	if name == "" || name == Host {
		name = "guest"
	}
	taken := map[string]bool{}
	for id, t := range c.state.Members {
		if id != m.ID() {
			taken[t.Name] = true
		}
	}
	try := name
	for n := 2; taken[try]; n++ {
		try = name + " " + strconv.Itoa(n)
	}
	return try
}

func (c *chat) Leave(_ rooms.Room, m rooms.Member, _ rooms.Reason) { delete(c.state.Members, m.ID()) }

func (c *chat) talk(r rooms.Room, m rooms.Member, in Say) error {
	said, err := line(in.Text)
	if err != nil {
		return err
	}
	talker := c.state.Members[m.ID()]
	if !talker.allow(r.Now()) {
		return rooms.Refuse("slow down: your message was not sent")
	}
	c.say(r, talker.Name, said)
	return nil
}

// configure posts the backend's welcome line.
func (c *chat) configure(r rooms.Room, in Settings) error {
	if text.Line(in.Welcome) == "" {
		return rooms.Refuse("settings must be a JSON object with welcome")
	}
	_, err := c.post(r, Say{in.Welcome})
	return err
}

// post posts a line from the backend.
func (c *chat) post(r rooms.Room, in Say) (Posted, error) {
	said, err := line(in.Text)
	if err != nil {
		return Posted{}, err
	}
	c.say(r, Host, said)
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

// line returns a message as one line, or refuses it.
func line(message string) (string, error) {
	switch s := text.Line(message); {
	case s == "":
		return "", rooms.Refuse("the message is empty")
	case utf8.RuneCountInString(s) > MaxText:
		return "", rooms.Refuse("the message has more than " + strconv.Itoa(MaxText) + " characters")
	default:
		return s, nil
	}
}
