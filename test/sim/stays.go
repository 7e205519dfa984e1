package sim

import (
	"encoding/base64"
	"fmt"
	"math"
	"sync"

	"github.com/limpet-games/limpet/wire"
)

// stayChecker checks the invariants of rooms/internal/actor/membership on the resume tokens that a player's tabs send and receive.
// It knows what rooms have to infer: a redirect begins a stay, and any other token belongs to the stay of the token
// that its connection has presented. The zero value is ready, and safe for concurrent use.
type stayChecker struct {
	mu      sync.Mutex
	tokens  map[string]stayToken
	byVisit map[visit][]stayToken
}

// visit identifies a member in a room, over all its stays there.
type visit struct {
	room        string
	incarnation uint64
	member      uint64
}

// stayToken is a decoded resume token.
type stayToken struct {
	visit
	epoch      uint64
	generation uint32
	stay       uint32 // the generation of the redirect that began it; 0 after a join
}

// isLowest reports whether t is from a join, or from a room that the member has already left.
func (t stayToken) isLowest() bool { return t.generation == 1 }

// decodeToken decodes the fields of a token up to its generation.
func decodeToken(token []byte) (t stayToken, err error) {
	raw, err := base64.RawURLEncoding.DecodeString(string(token))
	if err != nil {
		return t, err
	}
	r := wire.NewReader(raw)
	r.Fixed("version and key", 5)
	t.room, t.incarnation = r.Str8("room", math.MaxUint8), r.U64("incarnation")
	t.epoch, t.member, t.generation = r.U64("epoch"), r.U64("member"), r.U32("generation")
	return t, r.Err()
}

// received checks a gateway's message on a connection that has last presented a token, or "" if it has joined.
func (c *stayChecker) received(presented string, msg []byte) error {
	token := resumeToken(msg)
	if token == nil {
		return nil
	}
	t, err := decodeToken(token)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.tokens == nil {
		c.tokens, c.byVisit = map[string]stayToken{}, map[visit][]stayToken{}
	}
	from := c.tokens[presented]
	t.stay = from.stay
	switch {
	case wire.TypeOf(msg) == wire.TypeLed:
		t.stay = t.generation
		if t.stay <= from.stay {
			return fmt.Errorf("token %+v is redirected to %+v, which is not a later stay", from, t)
		}
	case t.generation <= from.generation && !t.isLowest():
		return fmt.Errorf("a resume with token %+v has not raised the generation: %+v", from, t)
	}
	for _, other := range c.byVisit[t.visit] {
		if t.passesFor(other) || other.passesFor(t) {
			return fmt.Errorf("the room cannot tell the stays of the tokens %+v and %+v apart", other, t)
		}
	}
	if _, known := c.tokens[string(token)]; !known {
		c.tokens[string(token)], c.byVisit[t.visit] = t, append(c.byVisit[t.visit], t)
	}
	return nil
}

// passesFor reports whether t is of an earlier stay than other, but no stay.End can separate them. That is also the
// result if a token of an earlier stay gets the member, or if one stay has two numbers.
func (t stayToken) passesFor(other stayToken) bool {
	if t.stay >= other.stay || other.isLowest() {
		return false
	}
	return t.epoch >= other.epoch && t.generation >= other.generation
}

// watch has c check the tab of p that uses w, and returns w.
func (c *stayChecker) watch(p *player, w *wiretap) *wiretap {
	w.answered = func(presented string, msg []byte) {
		if err := c.received(presented, msg); err != nil {
			p.s.failf(p.name, "%v", err)
		}
	}
	return w
}
