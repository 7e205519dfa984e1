// Package leaderboard ranks a game's users by score:
//
//	var wins = leaderboard.New(leaderboard.Config{Name: "wins", Mode: leaderboard.Sum})
//
//	host.Main(append(wins.Kinds(), arena.Kind())...)
//
//	err := wins.Submit(r, leaderboard.Score{User: m.User(), Name: "Ann", Score: 1}) // in a room
//
// A board consists of global rooms. Its shards each keep some of the users, and
// accept scores from rooms, exactly once. Its main room, NAME/main, shares the
// [Top] with pages, answers a [Query] by asking the shards, and forwards the
// backend's commands. Players cannot write.
//
// The main room has copies of the small shards, which run only while they take
// scores. So a board with up to about 10,000 users is one room while nobody scores.
//
// See docs/guides/leaderboards.md.
package leaderboard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
)

// Config describes a board. A zero field selects the default.
//
// Shards, and the schedule of Seasons, must not change once the board has scores. The
// shards of such a build do not start, so its rehearsal fails.
type Config struct {
	Name      string // the kind of the main room, at most 25 characters; the shards are NAME.shard
	Mode      Mode   // default Best
	Ascending bool   // the lowest score ranks first, as in a race
	Seasons   Seasons
	Top       int // number of entries that pages follow live: 1 to 100; default 10

	// Shards is the number of rooms that keep the scores: 1 to 256. Each query asks all
	// the large ones. The default, 72 without seasons and 128 with them, holds a million users.
	// By default a shard holds 896 KiB. A user takes the length of its ID and its name,
	// plus 3 bytes, plus about 10 for each season in which it has a score.
	Shards int
	// CheckpointBytes must not exceed the hosts' --checkpoint-bytes; default 1 MiB. A
	// shard refuses new entries before it outgrows this size. Raise both to make room,
	// up to 8 MiB. Queries of rooms show a shard's num.users and num.percent_full.
	CheckpointBytes int

	// Admit decides who may read the board: an error rejects a player or a spectator of the
	// main room. It runs outside the room, like the admit function of [rooms.OnAdmit]. If it
	// is nil, anybody who may connect can read the board.
	Admit func(ctx context.Context, a rooms.Applicant) error
}

// Mode determines how a new score changes a user's entry.
type Mode uint8

// Values of [Config.Mode].
const (
	Best   Mode = iota // keep the score that ranks first
	Latest             // replace the score
	Sum                // add to the score
)

// These types change a board. Rooms send them to [Board.Shard] with [rooms.Send], and the
// backend sends them to [Board.Room] as commands. They have no reply. A message that
// is invalid, or does not fit, fails with a [*rooms.Refusal].
type (
	// Score submits a score, to the season in which it reaches its shard.
	Score struct {
		User  string `json:"user"`           // 1 to 128 bytes
		Name  string `json:"name,omitempty"` // to display: at most 64 bytes; "" keeps the name
		Score int64  `json:"score"`          // it, and a sum, must be within ±(2^53-1)
	}
	// Rename changes a user's name in all seasons, if the user has an entry.
	Rename struct {
		User string `json:"user"`
		Name string `json:"name"`
	}
	// Remove removes a user, such as a cheater, from all seasons. Later scores count.
	Remove struct {
		User string `json:"user"`
	}
	// Readmit lets a user have scores again after [rooms.UserDeleted]. Send it when a
	// profile is created, because a deleted user may come back with the same ID.
	Readmit struct {
		User string `json:"user"`
	}
)

const (
	maxEntries   = 100 // in a result
	maxShards    = 256
	maxUserBytes = 128
	maxNameBytes = 64
	maxScore     = 1<<53 - 1 // JavaScript's largest exact integer

	// idleFor is how long an unused room stays loaded, unless it is a small shard. The next query has to load all shards.
	idleFor = 10 * time.Minute
)

// Board is the description of a leaderboard. It holds no scores, and is safe for
// concurrent use.
type Board struct {
	config Config
	shards []string // room IDs
}

// New returns the board that c describes. It panics if c is invalid.
func New(c Config) *Board {
	if c.Seasons.reset() {
		c.Shards, c.Seasons.Keep = cmp.Or(c.Shards, 128), cmp.Or(c.Seasons.Keep, 3)
	}
	c.Shards, c.Top, c.CheckpointBytes = cmp.Or(c.Shards, 72), cmp.Or(c.Top, 10), cmp.Or(c.CheckpointBytes, 1<<20)
	if err := cmp.Or(c.check(), c.Seasons.check()); err != nil {
		panic(fmt.Sprintf("leaderboard %s: %v", c.Name, err))
	}
	b := &Board{config: c}
	for i := range c.Shards {
		b.shards = append(b.shards, b.shardKind()+"/"+strconv.Itoa(i))
	}
	return b
}

func (c Config) check() error {
	switch {
	case c.Name == "" || len(c.Name) > 25:
		return errors.New("want a Name of 1 to 25 characters")
	case c.Mode > Sum:
		return fmt.Errorf("Config.Mode is %d, want Best, Latest or Sum", c.Mode)
	case c.Top < 1 || c.Top > maxEntries:
		return fmt.Errorf("Config.Top is %d, want 1 to %d", c.Top, maxEntries)
	case c.Shards < 1 || c.Shards > maxShards:
		return fmt.Errorf("Config.Shards is %d, want 1 to %d", c.Shards, maxShards)
	case c.CheckpointBytes < 1<<10 || c.CheckpointBytes > 16<<20:
		return fmt.Errorf("Config.CheckpointBytes is %d, want from 1 KiB to the hosts' --checkpoint-bytes, which is at most 16 MiB", c.CheckpointBytes)
	}
	return nil
}

// Kinds returns the kinds of the main room and of the shards, for host.Main. The caller may
// change fields such as MaxSpectators.
func (b *Board) Kinds() []rooms.Kind {
	numbers := make([]string, len(b.shards))
	for i := range numbers {
		numbers[i] = strconv.Itoa(i)
	}
	return []rooms.Kind{{
		Name:          b.config.Name,
		Names:         []string{"main"},
		New:           func() rooms.Handler { return &front{board: b, copies: newCopies()} },
		MaxMembers:    maxMembers,
		MaxSpectators: 100_000,
		Grace:         5 * time.Second,
		EmptyAfter:    idleFor,
		Obsolete:      obsoleteInFront(),
		Routes: []rooms.Route{
			b.joinRoute(), rooms.OnRequest((*front).request), rooms.OnMessage((*front).query),
			rooms.OnMessage((*front).changed), rooms.OnMessage((*front).searched), rooms.OnReply((*front).dropAnswers),
			readOnly(rooms.OnMessage((*front).peek)),
			rooms.OnCommand(forward[Score]), rooms.OnCommand(forward[Rename]),
			rooms.OnCommand(forward[Remove]), rooms.OnCommand(forward[Readmit]),
			rooms.OnCommand((*front).deleteUser),
		},
	}, {
		Name:       b.shardKind(),
		Names:      numbers,
		New:        func() rooms.Handler { return &shard{board: b} },
		EmptyAfter: idleFor,
		Obsolete:   obsoleteInShard(),
		Routes: []rooms.Route{
			rooms.OnJoin((*shard).join), rooms.OnMessage((*shard).score), rooms.OnMessage((*shard).rename),
			rooms.OnMessage((*shard).remove), rooms.OnMessage((*shard).readmit),
			readOnly(rooms.OnMessage((*shard).probe)), rooms.OnReply((*shard).reported), rooms.OnReply((*shard).confirmed),
			rooms.OnCommand((*shard).deleteUser), readOnly(rooms.OnCommand((*shard).exportUser)),
		},
	}}
}

func readOnly(r rooms.Route) rooms.Route { return rooms.Route(route.Route(r).ReadOnly()) }

// joinRoute returns the main room's route for joins.
func (b *Board) joinRoute() rooms.Route {
	if b.config.Admit == nil {
		return rooms.OnJoin((*front).join)
	}
	return rooms.OnAdmit(
		func(ctx context.Context, a rooms.Applicant) ([]byte, error) { return nil, b.config.Admit(ctx, a) },
		func(f *front, r rooms.Room, m rooms.Member, data, _ []byte) error { return f.join(r, m, data) },
	)
}

// Room returns the ID of the main room, to which rooms send a [Query].
func (b *Board) Room() string { return b.config.Name + "/main" }

// Shard returns the ID of the room that keeps a user's scores.
func (b *Board) Shard(user string) string { return b.shards[b.shardOf(user)] }

// Submit sends a score to its shard. It fails if s is invalid, or as [rooms.Send] does. To
// learn when the score counts, add a route of [rooms.OnReply] for Score.
func (b *Board) Submit(r rooms.Room, s Score) error {
	if err := s.check(); err != nil {
		return err
	}
	return rooms.Send(r, b.Shard(s.User), s)
}

func (b *Board) shardKind() string { return b.config.Name + ".shard" }

// shardOf must never change, because it tells where stored entries are.
func (b *Board) shardOf(user string) int {
	mixed := uint64(crc32.ChecksumIEEE([]byte(user))) * 0x9e3779b97f4a7c15 >> 32 // a CRC alone is linear
	return int(mixed * uint64(len(b.shards)) >> 32)
}

// mayReplace reports whether a stored layout differs from the board's only in a schedule that has not begun. All its
// scores are in season 1 then, as under any other.
func (b *Board) mayReplace(stored string, now time.Time) bool {
	_, from, _ := strings.Cut(stored, " from ")
	start, err := time.Parse(time.RFC3339, from)
	return err == nil && start.After(now) && strings.HasPrefix(stored, fmt.Sprintf("%d shards, ", len(b.shards)))
}

// layout describes the settings on which stored entries depend.
func (b *Board) layout() string {
	return fmt.Sprintf("%d shards, %s", len(b.shards), b.config.Seasons.describe())
}

// change is a message that changes one user's entries.
type change interface {
	user() string
	check() error
}

func (s Score) user() string   { return s.User }
func (n Rename) user() string  { return n.User }
func (r Remove) user() string  { return r.User }
func (r Readmit) user() string { return r.User }

func (s Score) check() error {
	return cmp.Or(checkUser(s.User), checkName(s.Name), checkScore(s.Score))
}
func (n Rename) check() error  { return cmp.Or(checkUser(n.User), checkName(n.Name)) }
func (r Remove) check() error  { return checkUser(r.User) }
func (r Readmit) check() error { return checkUser(r.User) }

func checkUser(user string) error {
	if user == "" || len(user) > maxUserBytes || !utf8.ValidString(user) {
		return refuse("want a user of 1 to %d bytes of UTF-8; anonymous players cannot be ranked", maxUserBytes)
	}
	return nil
}

func checkName(name string) error {
	if len(name) > maxNameBytes || !utf8.ValidString(name) {
		return refuse("want a name of at most %d bytes of UTF-8", maxNameBytes)
	}
	return nil
}

func checkScore(score int64) error {
	if score < -maxScore || score > maxScore {
		return refuse("the score %d is beyond ±(2^53-1)", score)
	}
	return nil
}

func refuse(format string, args ...any) error { return rooms.Refuse(fmt.Sprintf(format, args...)) }
