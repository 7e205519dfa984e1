package sim

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/wire"
)

// listHistory is what rooms were told to show, and what players saw in lists. Its times count from the start of the run.
type listHistory struct {
	hosts int
	signs map[wire.RoomID][]postedSign // by revision
	pages []seenPage
}

type postedSign struct {
	sign
	sent, confirmed time.Duration
	instance        int64 // of the room that confirmed it
}

type seenPage struct {
	client.Page
	query    client.Query
	from, to time.Duration
	watched  bool // then from holds only if it is calm
	calm     bool // no fault has affected it
}

// selects reports whether a room with that sign belongs on the page.
func (p *seenPage) selects(room wire.RoomID, s sign) bool {
	color, filtered := p.query.Filter.Labels["color"]
	open := !s.Locked && !s.Private
	matches := !filtered || s.Color == color
	inRange := room.Name() > p.query.After && (p.Next == "" || room.Name() <= p.Next)
	return open && matches && inRange
}

func (l *listHistory) verify(h *history) {
	for _, p := range l.pages {
		if err := l.checkForm(&p); err != nil {
			h.failf("booth", "at %v, a page %v: %+v", p.to, err, p)
		}
		for _, room := range slices.Sorted(maps.Keys(l.signs)) {
			if err := l.checkRoom(&p, room); err != nil {
				h.failf(string(room), "at %v, it %v: %+v", p.to, err, p)
			}
		}
		switch {
		case p.Answered < p.Asked:
			h.count("incomplete lists", 1)
		case !p.watched:
			h.count("lists", 1)
		case p.calm:
			h.count("watched lists", 1)
		}
	}
}

// checkForm checks a page's order and size, and what it says about its completeness (G11).
func (l *listHistory) checkForm(p *seenPage) error {
	for i := 1; i < len(p.Rooms); i++ {
		if p.Rooms[i-1].Room >= p.Rooms[i].Room {
			return errors.New("is out of order, or has a room twice")
		}
	}
	switch {
	case len(p.Rooms) > int(p.query.Most):
		return errors.New("is too long")
	case p.Answered > p.Asked, p.Answered == p.Asked && p.Covered != 1, p.Answered == 0 && p.Covered != 0:
		return errors.New("contradicts itself")
	case p.calm && p.Answered != l.hosts:
		return errors.New("is incomplete without a fault")
	}
	return nil
}

// checkRoom checks that a page shows a room only as it has been, and that a page from all hosts does not lack it. An
// outdated sign is allowed during faults, because a superseded instance may still run.
func (l *listHistory) checkRoom(p *seenPage, room wire.RoomID) error {
	current, steady := l.steadySign(room, p.from, p.to)
	at := slices.IndexFunc(p.Rooms, func(r client.RoomInfo) bool { return r.Room == room })
	if at < 0 {
		complete := p.Answered == l.hosts && (p.calm || !p.watched)
		if complete && steady && p.selects(room, current) {
			return fmt.Errorf("has the sign %+v, but is missing from a complete page", current)
		}
		return nil
	}
	shown, signs := p.Rooms[at], l.signs[room]
	revision := slices.IndexFunc(signs, func(s postedSign) bool { return s.sent <= p.to && maps.Equal(s.labels(), shown.Labels) })
	switch {
	case revision < 0:
		return errors.New("is listed with labels that it never had")
	case !p.selects(room, signs[revision].sign):
		return fmt.Errorf("is listed despite its sign %+v", signs[revision].sign)
	case p.calm && steady && revision != current.Revision:
		return fmt.Errorf("is listed with an older sign than %+v", current)
	case shown.Members != 1:
		return errors.New("is not listed with its one member")
	}
	return nil
}

// steadySign returns a room's sign, if one instance of the room is known to have had it throughout a period: that
// instance confirmed it before, and got the next sign afterwards.
func (l *listHistory) steadySign(room wire.RoomID, from, to time.Duration) (s sign, ok bool) {
	signs := l.signs[room]
	next := slices.IndexFunc(signs, func(s postedSign) bool { return s.sent > to })
	if next < 1 {
		return sign{}, false
	}
	last := signs[next-1]
	return last.sign, last.confirmed < from && last.instance == signs[next].instance
}
