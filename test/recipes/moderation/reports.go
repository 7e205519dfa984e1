package game

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

const maxReports, maxReportsByUser = 100, 3

// ReportsKind returns the kind of the room reports/main, which only the given users may join.
func ReportsKind(moderators ...string) rooms.Kind {
	return rooms.Kind{
		Name: "reports", Names: []string{"main"},
		New: func() rooms.Handler { return &reports{moderators: moderators} },
		Routes: []rooms.Route{
			rooms.OnJoin((*reports).join), rooms.OnMessage((*reports).file), rooms.OnInput((*reports).dismiss),
			rooms.OnInput((*reports).mute), rooms.OnFailure((*reports).notMuted),
			rooms.OnCommand((*reports).export), rooms.OnCommand((*reports).forget),
		},
	}
}

type reports struct {
	rooms.Base
	moderators []string `cbor:"-"`
	state      struct{ Open []Report }
}

type Report struct {
	By, About string
	Chat      []Quote
}

type Quote struct{ User, Text string }

func (d *reports) State() any         { return &d.state }
func (d *reports) Shared() rooms.View { return &d.state }

// Start removes those whom a deploy has taken off the list.
func (d *reports) Start(r rooms.Room, _ rooms.Start) {
	for m := range r.Members {
		if !slices.Contains(d.moderators, m.User()) {
			r.Kick(m, "only for moderators")
		}
	}
}

func (d *reports) join(_ rooms.Room, m rooms.Member, _ []byte) error {
	if !slices.Contains(d.moderators, m.User()) {
		return rooms.Refuse("only for moderators")
	}
	return nil
}

func (d *reports) file(_ rooms.Room, _ string, in Report) (struct{}, error) {
	own := slices.DeleteFunc(slices.Clone(d.state.Open), func(p Report) bool { return p.By != in.By })
	if len(d.state.Open) >= maxReports || len(own) >= maxReportsByUser {
		return struct{}{}, rooms.Refuse("too many open reports")
	}
	d.state.Open = append(d.state.Open, in)
	return struct{}{}, nil
}

// Dismiss closes the reports about a user.
type Dismiss struct{ About string }

func (d *reports) dismiss(_ rooms.Room, _ rooms.Member, in Dismiss) error {
	d.state.Open = slices.DeleteFunc(d.state.Open, func(p Report) bool { return p.About == in.About })
	return nil
}

type Mute struct {
	User    string
	Minutes uint16 // 0 lifts a mute
}

func (d *reports) mute(r rooms.Room, m rooms.Member, in Mute) error {
	until := r.Now().Add(time.Duration(in.Minutes) * time.Minute)
	return rooms.Send(r, rooms.UserRoom("profile", in.User), Muted{m.User(), until})
}

func (d *reports) notMuted(r rooms.Room, to string, sent Muted, _ error) {
	tell(r, sent.By, "The mute did not reach "+to+". Try again.")
}

func (d *reports) export(_ rooms.Room, in rooms.UserExport) (said []string, _ error) {
	for _, p := range d.state.Open {
		for _, q := range p.Chat {
			if q.User == in.User {
				said = append(said, q.Text)
			}
		}
	}
	return said, nil
}

func (d *reports) forget(_ rooms.Room, in rooms.UserDeleted) (struct{}, error) {
	d.state.Open = slices.DeleteFunc(d.state.Open, func(p Report) bool { return p.By == in.User || p.About == in.User })
	for i, p := range d.state.Open {
		d.state.Open[i].Chat = slices.DeleteFunc(p.Chat, func(q Quote) bool { return q.User == in.User })
	}
	return struct{}{}, nil
}
