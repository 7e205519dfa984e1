package leaderboard

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
)

// shard is the handler of a room that keeps some users' entries, in all seasons.
type shard struct {
	rooms.Base
	board *Board `cbor:"-"`
	state struct {
		Layout  string // with which the first score was stored
		Scores  scores
		Deleted []uint64 // fingerprints of deleted users, sorted
	}
	number int   `cbor:"-"`
	index  index `cbor:"-"`
	// hasReported is set if a topChanged was sent since the last probes.Watch or copy. Losing it costs one more of those, and saving
	// it would make a probe a write.
	hasReported bool `cbor:"-"`
	// mayHaveCopy is false only if the main room is known to have none.
	mayHaveCopy bool             `cbor:"-"`
	firstHeld   rooms.ResponseID `cbor:"-"` // the first reply that confirm has held back since the last copy
}

func (s *shard) State() any { return &s.state }

// CreatedOnDemand implements route.OnDemand.
func (*shard) CreatedOnDemand() {}

// CheckProgram refuses a Start that is so far away that it must be a mistake.
func (s *shard) CheckProgram(_ []rooms.Kind, now time.Time) error {
	if start := s.board.config.Seasons.Start; start.After(now.AddDate(1, 0, 0)) {
		return fmt.Errorf("the first season would not end before %s: set Seasons.Start to the day on which it has begun, or begins",
			start.Format(time.DateOnly))
	}
	return nil
}

// Start panics if the board's layout has changed, which fails the build's rehearsal. Running on would
// give wrong ranks. A shard that the board no longer has must not prevent going back.
func (s *shard) Start(r rooms.Room, why rooms.Start) {
	s.number, _ = strconv.Atoi(r.Name()) // Kind.Names has only numbers
	if s.board.mayReplace(s.state.Layout, r.Now()) {
		s.state.Layout = s.board.layout()
	}
	if stored, now := s.state.Layout, s.board.layout(); stored != "" && stored != now && s.number < len(s.board.shards) {
		panic(fmt.Sprintf("leaderboard %s has scores for %q, but this build has %q: change it back, or give the board a new name",
			s.board.config.Name, stored, now))
	}
	if !s.state.Scores.aligned() { // rejects an operator's edit
		panic("the columns of the leaderboard's scores do not have matching lengths")
	}
	s.index = newIndex(&s.state.Scores, s.number, s.board.sign())
	s.mayHaveCopy = s.index.bytes <= 2*maxCopyBytes // the report of its growth may be on its way
	r.(route.Frugal).UnloadSoon(s.isSmall())
	// Another build may order the scores differently, and an operator may have replaced them.
	if why.Why == rooms.Moved {
		s.reported(r, "", topChanged{}, nil, rooms.Send(r, s.board.Room(), topChanged{}))
	}
}

func (s *shard) join(rooms.Room, rooms.Member, []byte) error {
	return refuse("players join %s", s.board.Room())
}

func (s *shard) check(c change) error {
	if err := c.check(); err != nil {
		return err
	}
	if s.board.shardOf(c.user()) != s.number {
		return refuse("the user belongs to %s", s.board.Shard(c.user()))
	}
	return nil
}

// fingerprint identifies a deleted user without keeping its name.
func fingerprint(user string) uint64 {
	sum := sha256.Sum256([]byte(user))
	return binary.BigEndian.Uint64(sum[:])
}

func (s *shard) score(r rooms.Room, _ string, in Score) (any, error) {
	if err := s.check(in); err != nil {
		return nil, err
	}
	if _, deleted := slices.BinarySearch(s.state.Deleted, fingerprint(in.User)); deleted {
		return nil, refuse("the user has been deleted")
	}
	c, x := &s.board.config, &s.index
	season := c.Seasons.at(r.Now())
	x.dropBefore(season - c.Seasons.Keep)

	old, has := x.score(season, in.User)
	score := in.Score
	switch {
	case c.Mode == Sum:
		score += old
	case c.Mode == Best && has && s.board.sign()*old <= s.board.sign()*score:
		score = old
	}
	if err := checkScore(score); err != nil {
		return nil, err
	}
	if !has && s.used() >= 1 {
		r.Log().Error("leaderboard is full: raise --checkpoint-bytes and Config.CheckpointBytes, or lower Seasons.Keep")
		return nil, refuse("the leaderboard is full")
	}
	if s.state.Layout == "" {
		s.state.Layout = s.board.layout()
	}
	if !has || score != old {
		s.report(r, x.set(season, in.User, score, r.Now()))
	}
	if in.Name != "" {
		s.report(r, x.rename(in.User, in.Name))
	}
	return s.confirm(r)
}

// used returns the part of the shard's capacity that is taken. An eighth of a checkpoint is left
// for the room's own data, and for entries that grow.
func (s *shard) used() float64 {
	return float64(s.index.bytes+9*len(s.state.Deleted)) / float64(s.board.config.CheckpointBytes/8*7)
}

func (s *shard) rename(r rooms.Room, _ string, in Rename) (any, error) {
	if err := s.check(in); err != nil {
		return nil, err
	}
	s.report(r, s.index.rename(in.User, in.Name))
	return s.confirm(r)
}

func (s *shard) remove(r rooms.Room, _ string, in Remove) (any, error) {
	if err := s.check(in); err != nil {
		return nil, err
	}
	s.report(r, s.index.remove(in.User))
	return s.confirm(r)
}

func (s *shard) readmit(_ rooms.Room, _ string, in Readmit) (any, error) {
	if err := s.check(in); err != nil {
		return nil, err
	}
	if i, deleted := slices.BinarySearch(s.state.Deleted, fingerprint(in.User)); deleted {
		s.state.Deleted = slices.Delete(s.state.Deleted, i, i+1)
	}
	return nil, nil
}

// deleteUser removes a user, and bars the scores that are still on their way.
func (s *shard) deleteUser(r rooms.Room, in rooms.UserDeleted) (any, error) {
	if s.board.shardOf(in.User) != s.number {
		return nil, nil
	}
	if i, deleted := slices.BinarySearch(s.state.Deleted, fingerprint(in.User)); !deleted {
		s.state.Layout, s.state.Deleted = s.board.layout(), slices.Insert(s.state.Deleted, i, fingerprint(in.User))
	}
	s.report(r, s.index.remove(in.User))
	return nil, nil
}

// exported is a user's entry in an export.
type exported struct {
	Season Season    `json:"season"`
	Name   string    `json:"name"`
	Score  int64     `json:"score"`
	At     time.Time `json:"at"`
}

func (s *shard) exportUser(_ rooms.Room, in rooms.UserExport) (all []exported, err error) {
	for _, t := range s.state.Scores.Seasons {
		if row, has := s.index.find(t, in.User); has {
			at := time.UnixMilli(t.Base + t.At[row]).UTC()
			all = append(all, exported{s.board.config.Seasons.season(t.Number), s.state.Scores.Names[row], t.Scores[row], at})
		}
	}
	return all, nil
}

// report tells the main room about a change at a position in the shard's order, if that can be in the top or in a copy.
func (s *shard) report(r rooms.Room, position int) {
	matters := position < s.board.config.Top || s.mayHaveCopy && position != nowhere
	if matters && !s.hasReported {
		s.hasReported = rooms.Send(r, s.board.Room(), topChanged{}) == nil // or the next change tries again
	}
	r.(route.Frugal).UnloadSoon(s.isSmall())
}

func (s *shard) isSmall() bool { return s.index.bytes <= maxCopyBytes }

func (s *shard) reported(r rooms.Room, _ string, _ topChanged, _ any, err error) {
	if err != nil {
		r.Log().Warn("change of the top was not reported", "err", err)
		s.hasReported, s.firstHeld = false, ""
	}
}

// confirm holds back the reply to a message while the main room may have a copy that is out of date. Messages keep their
// order, so the report has arrived when a later one has its outcome. That is the outcome of no reading, which the main rooms
// of all releases ignore.
func (s *shard) confirm(r rooms.Room) (any, error) {
	if !s.mayHaveCopy || !s.hasReported || r.(route.Frugal).InLookup() {
		return nil, nil
	}
	held := rooms.Defer(r)
	if rooms.Send(r, s.board.Room(), searched{Began: -1, Response: held}) != nil { // the main room is down, and its copies are gone
		return nil, rooms.Respond(r, held, nil, nil)
	}
	s.firstHeld = cmp.Or(s.firstHeld, held)
	return nil, nil
}

// confirmed replies whatever the outcome, because the change has been made.
func (s *shard) confirmed(r rooms.Room, _ string, sent searched, _ any, err error) {
	if sent.Response == s.firstHeld {
		s.mayHaveCopy, s.firstHeld = err != nil, ""
	}
	_ = rooms.Respond(r, sent.Response, nil, nil) // fails only in a room that an operator has brought back
}

// Stop tells the main room if an operator closes the shard.
func (s *shard) Stop(r rooms.Room) {
	if rooms.Ending(r) {
		s.report(r, 0)
	}
}

// probe is a read-only route. Its reply is empty if the answers are too large.
func (s *shard) probe(r rooms.Room, _ string, in probes) ([]answer, error) {
	if in.Watch {
		s.hasReported = false
	}
	answers := s.board.answers(&s.index, in.All, r.Now())
	if in.WantsCopy != 0 && s.isSmall() && len(answers) > 0 {
		if answers[0].Copy = &s.state.Scores; fit(answers) {
			s.mayHaveCopy, s.hasReported, s.firstHeld = true, false, ""
			return answers, nil
		}
		answers[0].Copy = nil
	}
	if !fit(answers) {
		return nil, nil
	}
	return answers, nil
}

// fit reports whether answers fit in a reply. It encodes them only if there are many hits, or a copy.
func fit(answers []answer) bool {
	const maxHitBytes = 6*(maxUserBytes+maxNameBytes) + 128 // JSON escapes a byte with up to six
	hits, hasCopy := 0, len(answers) > 0 && answers[0].Copy != nil
	for _, a := range answers {
		hits += len(a.Found) + len(a.Above) + len(a.Below)
	}
	if !hasCopy && hits*maxHitBytes <= rooms.MaxMessageBytes/2 { // the counts take less than the other half
		return true
	}
	reply, err := json.Marshal(answers)
	return err == nil && len(reply) <= rooms.MaxMessageBytes
}

func (s *shard) Measure(_ rooms.Room, set func(string, float64)) {
	set("users", float64(len(s.state.Scores.Users)))
	set("percent_full", 100*s.used())
}
