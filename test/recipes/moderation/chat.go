package game

import (
	"slices"

	goaway "github.com/TwiN/go-away"

	"github.com/limpet-games/limpet/rooms"
)

const maxLines, maxLineBytes = 20, 200

var filter = goaway.NewProfanityDetector() // rooms only read it

func ChatKind() rooms.Kind {
	return rooms.Kind{
		Name: "chat", New: func() rooms.Handler { return &chat{} },
		Routes: []rooms.Route{
			rooms.OnInput((*chat).say), rooms.OnReply((*chat).checked),
			rooms.OnInput((*chat).report), rooms.OnReply((*chat).filed),
		},
	}
}

type chat struct {
	rooms.Base
	Lines []Line
}

type Line struct {
	User, Text string
	Typed      string `share:"-"` // before the filter
}

func (c *chat) State() any         { return c }
func (c *chat) Shared() rooms.View { return c }

type (
	Say      struct{ Text string }
	Complain struct{ About string } // a user
	Feedback struct{ Text string }
)

// say asks the speaker's profile, so a mute holds in all rooms at once.
func (c *chat) say(r rooms.Room, m rooms.Member, in Say) error {
	if in.Text == "" || len(in.Text) > maxLineBytes {
		return rooms.Refuse("the line is empty or too long")
	}
	return rooms.Send(r, rooms.UserRoom("profile", m.User()), MaySay{m.User(), in.Text})
}

func (c *chat) checked(r rooms.Room, _ string, sent MaySay, allowed bool, err error) {
	switch {
	case err != nil:
		tell(r, sent.User, "Your line was not sent. Try again.")
	case !allowed:
		tell(r, sent.User, "You are muted.")
	default:
		c.Lines = append(c.Lines, Line{sent.User, filter.Censor(sent.Text), sent.Text})
		c.Lines = c.Lines[max(0, len(c.Lines)-maxLines):]
	}
}

// report attaches the room's own record, which a player cannot forge.
func (c *chat) report(r rooms.Room, m rooms.Member, in Complain) error {
	if !slices.ContainsFunc(c.Lines, func(l Line) bool { return l.User == in.About }) {
		return rooms.Refuse("that player has said nothing lately")
	}
	report := Report{By: m.User(), About: in.About}
	for _, l := range c.Lines {
		report.Chat = append(report.Chat, Quote{l.User, l.Typed})
	}
	return rooms.Send(r, "reports/main", report)
}

func (c *chat) filed(r rooms.Room, _ string, sent Report, _ struct{}, err error) {
	if err != nil {
		tell(r, sent.By, "Your report was not filed. Try again later.")
		return
	}
	tell(r, sent.By, "Thank you for your report.")
}

func tell(r rooms.Room, user, text string) {
	for m := range r.Members {
		if m.User() == user {
			rooms.Tell(r, m, Feedback{text})
		}
	}
}
