package leaderboard

import (
	"math"
	"math/bits"
	"slices"
	"time"
)

// scores is a shard's table, with a row for each user. It is stored by column, which is
// compact and gives the garbage collector little to do. Rows keep their order, which breaks the last ties.
type scores struct {
	Users, Names []string
	Seasons      []*column // oldest first
}

// column holds the entries of one season. It may be shorter than the table.
type column struct {
	Number int
	Base   int64 // Unix milliseconds, before the first entry
	Scores []int64
	At     []int64 // milliseconds since Base; 0 if the row has no entry
}

func (s *scores) aligned() bool {
	return len(s.Users) == len(s.Names) && !slices.ContainsFunc(s.Seasons, func(c *column) bool {
		return c == nil || len(c.Scores) != len(c.At) || len(c.At) > len(s.Users)
	})
}

func (c *column) has(row int) bool { return c != nil && row < len(c.At) && c.At[row] != 0 }

const (
	rowBits  = 24          // of the last part of a key
	nowhere  = math.MaxInt // the position of no entry, and of no change
	unranked = nowhere - 1 // that of a change outside the latest season
)

// index reads and changes a table. Its methods that change an entry return the best position that
// is affected in the latest season.
type index struct {
	table *scores
	shard int
	sign  int64
	bytes int // estimated size of the table in a checkpoint

	// These are built on demand, so that a shard starts quickly.
	rows   map[string]int32
	sorted map[*column][]int32 // rows, by key
}

func newIndex(table *scores, shard int, sign int64) index {
	x := index{table: table, shard: shard, sign: sign, sorted: map[*column][]int32{}}
	for row, user := range table.Users {
		x.bytes += textBytes(user) + textBytes(table.Names[row])
	}
	for _, c := range table.Seasons {
		for row, score := range c.Scores {
			if c.has(row) {
				x.bytes += entryBytes(score)
			}
		}
	}
	return x
}

// textBytes and entryBytes estimate stored sizes. Random IDs do not compress.
func textBytes(s string) int { return len(s) + 1 + min(1, len(s)/24) }

func entryBytes(score int64) int {
	if n := (bits.Len64(uint64(max(score, -score))) + 7) / 8; n <= 4 {
		return 7 + n
	}
	return 16 // CBOR has no sizes in between
}

func (x *index) row(user string) (int, bool) {
	if x.rows == nil {
		x.rows = make(map[string]int32, len(x.table.Users))
		for row, user := range x.table.Users {
			x.rows[user] = int32(row)
		}
	}
	row, has := x.rows[user]
	return int(row), has
}

// find returns a user's row, if it has an entry in c.
func (x *index) find(c *column, user string) (int, bool) {
	row, has := x.row(user)
	return row, has && c.has(row)
}

// column returns the entries of a season, or nil.
func (x *index) column(season int) *column {
	for _, c := range x.table.Seasons {
		if c.Number == season {
			return c
		}
	}
	return nil
}

func (x *index) key(c *column, row int) key {
	return key{x.sign * c.Scores[row], c.Base + c.At[row], int64(x.shard)<<rowBits | int64(row)}
}

// order returns the rows that have an entry in c, by key.
func (x *index) order(c *column) []int32 {
	rows, built := x.sorted[c]
	if built || c == nil {
		return rows
	}
	for row := range c.At {
		if c.has(row) {
			rows = append(rows, int32(row))
		}
	}
	slices.SortFunc(rows, func(a, b int32) int { return x.key(c, int(a)).compare(x.key(c, int(b))) })
	x.sorted[c] = rows
	return rows
}

// search returns the number of entries before k, and whether one has that key.
func (x *index) search(c *column, k key) (int, bool) {
	return slices.BinarySearchFunc(x.order(c), k, func(row int32, k key) int { return x.key(c, int(row)).compare(k) })
}

// position returns the number of entries before a row's.
func (x *index) position(c *column, row int) int {
	if !c.has(row) {
		return nowhere
	}
	i, _ := x.search(c, x.key(c, row))
	return i
}

func (x *index) latest() *column { return x.table.Seasons[len(x.table.Seasons)-1] }

func (x *index) score(season int, user string) (int64, bool) {
	c := x.column(season)
	if row, has := x.find(c, user); has {
		return c.Scores[row], true
	}
	return 0, false
}

func (x *index) set(season int, user string, score int64, now time.Time) (position int) {
	t, c := x.table, x.column(season)
	if c == nil {
		c = &column{Number: season, Base: now.UnixMilli() - 1}
		t.Seasons = append(t.Seasons, c)
	}
	row, known := x.row(user)
	if !known {
		row, x.rows[user] = len(t.Users), int32(len(t.Users))
		t.Users, t.Names = append(t.Users, user), append(t.Names, "")
		x.bytes += textBytes(user) + textBytes("")
	}
	order, before := x.order(c), x.position(c, row)
	if before != nowhere {
		order = slices.Delete(order, before, before+1)
		x.sorted[c], x.bytes = order, x.bytes-entryBytes(c.Scores[row])
	}
	for len(c.At) <= row {
		c.Scores, c.At = append(c.Scores, 0), append(c.At, 0)
	}
	c.Scores[row], c.At[row] = score, max(1, now.UnixMilli()-c.Base)
	after := x.position(c, row)
	x.sorted[c], x.bytes = slices.Insert(order, after, int32(row)), x.bytes+entryBytes(score)
	return min(before, after)
}

func (x *index) rename(user, name string) (position int) {
	row, has := x.row(user)
	if !has || x.table.Names[row] == name {
		return nowhere
	}
	x.bytes += textBytes(name) - textBytes(x.table.Names[row])
	x.table.Names[row] = name
	return min(unranked, x.position(x.latest(), row))
}

func (x *index) remove(user string) (position int) {
	row, has := x.row(user)
	if !has {
		return nowhere
	}
	position = min(unranked, x.position(x.latest(), row))
	x.keep(func(other int) bool { return other != row })
	return position
}

// dropBefore removes the seasons before the given one, and the users who have no entry in the others.
func (x *index) dropBefore(season int) {
	t := x.table
	if len(t.Seasons) == 0 || t.Seasons[0].Number >= season {
		return
	}
	t.Seasons = slices.DeleteFunc(t.Seasons, func(c *column) bool { return c.Number < season })
	x.keep(func(row int) bool { return slices.ContainsFunc(t.Seasons, func(c *column) bool { return c.has(row) }) })
}

// keep removes the rows that are not wanted.
func (x *index) keep(wanted func(row int) bool) {
	t := x.table
	kept := make([]bool, len(t.Users))
	for row := range kept {
		kept[row] = wanted(row)
	}
	t.Users, t.Names = filter(t.Users, kept), filter(t.Names, kept)
	for _, c := range t.Seasons {
		c.Scores, c.At = filter(c.Scores, kept), filter(c.At, kept)
	}
	*x = newIndex(t, x.shard, x.sign)
}

func filter[T any](values []T, kept []bool) (rest []T) {
	for i, v := range values {
		if kept[i] {
			rest = append(rest, v)
		}
	}
	return rest
}

// answers answers probes from a table.
func (b *Board) answers(x *index, all []probe, now time.Time) []answer {
	answers := make([]answer, len(all))
	for i, p := range all {
		if season, err := b.config.Seasons.resolve(p.Season, now); err != nil {
			answers[i].Refusal = err.Error()
		} else {
			answers[i] = x.answer(p, season)
		}
	}
	return answers
}

func (x *index) answer(p probe, season int) answer {
	c := x.column(season)
	order := x.order(c)
	hitOf := func(row int) hit { return hit{Key: x.key(c, row), User: x.table.Users[row], Name: x.table.Names[row]} }
	a := answer{Season: season, Players: len(order)}
	for _, user := range p.Find {
		if row, has := x.find(c, user); has {
			h := hitOf(row)
			h.Ahead = x.position(c, row)
			a.Found = append(a.Found, h)
		}
	}
	for _, k := range p.Count {
		ahead, _ := x.search(c, k)
		a.Counts = append(a.Counts, ahead)
	}
	if len(p.Count) == 0 {
		return a
	}
	i, found := x.search(c, p.Count[0])
	for _, row := range slices.Backward(order[max(0, i-p.Above):i]) {
		a.Above = append(a.Above, hitOf(int(row)))
	}
	if found {
		i++
	}
	for _, row := range order[i:min(len(order), i+p.Below)] {
		a.Below = append(a.Below, hitOf(int(row)))
	}
	return a
}
