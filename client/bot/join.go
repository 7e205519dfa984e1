package bot

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/base/botproto"
	"github.com/limpet-games/limpet/wire"
)

// Join joins another room on the connection of me, such as the bot's profile, and returns that membership. An empty
// name uses matchmaking. data is encoded like [Bot.Data]. The membership ends with Play, and Play ends if the join fails.
//
// me must have been passed to Play by [Main], or be a player of a roomtest.World. There the membership outlasts Play.
func Join(me Player, kind, name string, data any) Player {
	if s := botproto.Simulate(me); s != nil {
		return s.Join(strings.TrimSuffix(kind+"/"+name, "/"), data).(Player)
	}
	p, ok := me.(*player)
	if !ok || p.client == nil {
		panic(fmt.Sprintf("bot.Join: this %T is not the Player that Main passed to Play", me))
	}
	b, err := encode(data)
	p.must(err)
	other := newPlayer(p.ctx, p.tally, p.arrival)
	other.typed, other.second = p.typed, true
	p.setJoining(other)
	other.room, err = join(p.ctx, p.client, kind, name, wire.Filter{}, b)
	p.setJoining(nil)
	if err != nil { // it may have got as far as the room
		other.endMatch(time.Now(), time.Now(), false, false)
	}
	p.must(err)
	return other
}

// Room returns the kind and the name of the room that me is in. They change with each transfer.
func Room(me Player) (kind, name string) {
	var id wire.RoomID
	if s := botproto.Simulate(me); s != nil {
		id = wire.RoomID(s.Room())
	} else if p, ok := me.(*player); ok {
		id = p.room.ID()
	} else {
		panic(fmt.Sprintf("bot.Room: %T is not a Player of this package or of roomtest", me))
	}
	return id.Kind(), id.Name()
}

func join(ctx context.Context, c *client.Client, kind, name string, filter wire.Filter, data []byte) (*client.Room, error) {
	if name != "" {
		return c.Join(ctx, wire.ModeJoinOrCreate, kind, name, data)
	}
	return c.Find(ctx, kind, filter, data)
}

// create creates a room with a bot's settings. Bots that share a name join the room of the first.
func create(ctx context.Context, c *client.Client, b Bot, name string, data []byte) (*client.Room, error) {
	settings, err := encode(b.Settings)
	if err != nil {
		return nil, fmt.Errorf("encode settings: %w", err)
	}
	room, err := c.Create(ctx, b.Kind, name, settings, data)
	if err != nil && wire.CodeOf(err).Code == wire.CodeRoomExists {
		return c.Join(ctx, wire.ModeJoin, b.Kind, name, data)
	}
	return room, err
}

// setJoining sets the player that gets the events of the next unknown room. When the join is over, it records that
// player's room, whose first event may still be to come.
func (p *player) setJoining(other *player) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.others == nil {
		p.others = map[*client.Room]*player{}
	}
	if done := p.joining; done != nil && done.room != nil {
		p.others[done.room] = done
	}
	p.joining = other
}

// dispatch passes an event of the bot's client to the player whose room it is about.
func (p *player) dispatch(r *client.Room, e client.Event) {
	p.mu.Lock()
	to := p.others[r]
	if to == nil && p.joining != nil && r != nil && r != p.room {
		to = p.joining
	}
	p.mu.Unlock()
	if to == nil {
		to = p
	}
	to.event(r, e)
}

// leave ends the membership, and reports whether its room had closed. If that fails, the grace period ends it.
func (p *player) leave(ctx context.Context) (closed bool) {
	over, stopped := p.room.Status().Over, time.Now()
	told, ok := errors.AsType[*wire.Error](over)
	closed = ok && told.Code == wire.CodeRoomClosed
	confirmed := closed || (over == nil && p.room.Leave(ctx) == nil)
	if p.abandon != nil {
		p.abandon()
	}
	p.endMatch(stopped, time.Now(), confirmed, over == nil)
	return closed
}

// leaveAll is like leave, and also ends the memberships from Join.
func (p *player) leaveAll(ctx context.Context) (closed bool) {
	var all sync.WaitGroup           // a room that hangs must not use up the time of the others
	for _, other := range p.others { // only this goroutine writes it
		all.Go(func() { other.leave(ctx) })
	}
	closed = p.leave(ctx)
	all.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, other := range p.others {
		p.inherit(other, time.Now())
	}
	clear(p.others)
	return closed
}
