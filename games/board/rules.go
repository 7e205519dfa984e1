package board

import (
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// The size of the board, and the length of a winning line.
const (
	Rows    = 6
	Columns = 7
	inARow  = 4
)

// TurnTime is the time limit for a turn. A player who exceeds it loses the
// round.
const TurnTime = 30 * time.Second

const turnTimer = "turn"

// sit gives m a seat, and starts a round if both seats are taken.
func (t *table) sit(r rooms.Room, m rooms.Member, seat int) {
	if seat < 0 {
		return
	}
	t.state.Seats[seat] = m.ID()
	if t.freeSeat() < 0 {
		t.deal(r)
	} else {
		t.state.Phase = "waiting"
		t.label(r)
	}
}

// deal starts a round. The players take turns moving first.
func (t *table) deal(r rooms.Room) {
	s := &t.state
	s.Cells, s.Drops, s.Rematch, s.Why = [Rows][Columns]uint8{}, 0, [2]bool{}, ""
	s.First = 1 - s.First
	s.Turn, s.Phase, s.Winner = s.First, "playing", -1
	t.startTurn(r)
	t.label(r)
}

func (t *table) startTurn(r rooms.Room) {
	t.state.Ends = r.Now().Add(TurnTime)
	r.SetTimer(turnTimer, TurnTime)
}

func (t *table) rematch(r rooms.Room, m rooms.Member, _ Rematch) error {
	seat := t.seatOf(m)
	if seat < 0 {
		return errWatching
	}
	if t.state.Phase != "over" || t.freeSeat() >= 0 {
		return rooms.Refuse("no round to play again")
	}
	t.state.Rematch[seat] = true
	if t.state.Rematch == [2]bool{true, true} {
		t.deal(r)
	}
	return nil
}

// drop drops a disc into a column.
func (t *table) drop(r rooms.Room, m rooms.Member, in Drop) error {
	s, column := &t.state, in.Column
	seat, err := t.playing(m)
	if err != nil {
		return err
	}
	if seat != s.Turn {
		return rooms.Refuse("it is not your turn")
	}
	if column < 0 || column >= Columns {
		return rooms.Refuse("no such column")
	}
	row := Rows - 1
	for row >= 0 && s.Cells[row][column] != 0 {
		row--
	}
	if row < 0 {
		return rooms.Refuse("that column is full")
	}
	s.Cells[row][column] = uint8(seat + 1)
	s.Drops++
	switch {
	case wins(&s.Cells, row, column):
		t.end(r, seat, "line")
	case s.Drops == Rows*Columns:
		t.end(r, -1, "full")
	default:
		s.Turn = 1 - seat
		t.startTurn(r)
	}
	return nil
}

// wins reports whether the disc at row, column completes a line of four.
func wins(cells *[Rows][Columns]uint8, row, column int) bool {
	disc := cells[row][column]
	for _, d := range [][2]int{{0, 1}, {1, 0}, {1, 1}, {1, -1}} {
		n := 1
		for _, sign := range []int{1, -1} {
			y, x := row+sign*d[0], column+sign*d[1]
			for y >= 0 && y < Rows && x >= 0 && x < Columns && cells[y][x] == disc {
				n, y, x = n+1, y+sign*d[0], x+sign*d[1]
			}
		}
		if n >= inARow {
			return true
		}
	}
	return false
}

func (t *table) end(r rooms.Room, winner int, why string) {
	t.state.Phase, t.state.Winner, t.state.Why = "over", winner, why
	r.StopTimer(turnTimer)
	t.label(r)
}
