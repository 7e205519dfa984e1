package client

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/wire"
)

// joiner is a client whose joins of the kind "arena" run in the background.
type joiner struct {
	t    *testing.T
	f    *fake
	c    *Client
	conn *fakeConn
}

func withJoiner(t *testing.T, name string, test func(*joiner)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			f := newFake(t)
			c := dial(t, Config{URLs: []string{f.url}, NetDial: f.dial})
			test(&joiner{t, f, c, f.accept()})
		})
	})
}

func (j *joiner) start(ctx context.Context, name string) <-chan error {
	mode, result := wire.ModeJoin, make(chan error, 1)
	if name == "" {
		mode = wire.ModeAny
	}
	go func() {
		_, err := j.c.Join(ctx, mode, "arena", name, nil)
		result <- err
	}()
	synctest.Wait()
	return result
}

func (j *joiner) giveUp(name string) {
	ctx, cancel := context.WithCancel(j.t.Context())
	result := j.start(ctx, name)
	cancel()
	j.wantResult(result, context.Canceled)
}

func (j *joiner) nextRef() uint32 { return want(j.conn, wire.TypeJoin, wire.DecodeJoin).Ref }

// admitAbandoned lets an abandoned join succeed, and waits for its leave.
func (j *joiner) admitAbandoned(ref uint32) {
	j.conn.send(wire.Joined{Ref: ref, Handle: 5, Kind: "arena", Name: "lobby", Member: 1, Attach: atStart, Token: []byte("t")})
	want(j.conn, wire.TypeLeave, wire.DecodeLeave)
	j.wantSilence()
}

func (j *joiner) wantSilence() {
	j.t.Helper()
	synctest.Wait()
	select {
	case frame := <-j.conn.in:
		j.t.Fatalf("the client has sent %x", frame)
	default:
	}
}

func (j *joiner) wantResult(result <-chan error, want error) {
	j.t.Helper()
	if err := <-result; !errors.Is(err, want) {
		j.t.Errorf("Join returned %v, want %v", err, want)
	}
}

func (j *joiner) wantAdmitted(result <-chan error) {
	j.t.Helper()
	j.conn.send(wire.Joined{Ref: j.nextRef(), Handle: 6, Kind: "arena", Name: "lobby", Member: 2, Attach: atStart, Token: []byte("u")})
	j.wantResult(result, nil)
	j.wantSilence()
}

func TestJoinWaitsForAnAbandonedOne(t *testing.T) {
	for name, endFirst := range map[string]func(j *joiner, ref uint32){
		"left": func(j *joiner, ref uint32) {
			j.admitAbandoned(ref)
			j.conn.send(wire.Left{Handle: 5, Code: wire.CodeLeft})
		},
		"transferred": func(j *joiner, ref uint32) {
			j.admitAbandoned(ref)
			j.conn.send(wire.Led{Handle: 5, Kind: "match", Name: "x", Token: []byte("v")})
			want(j.conn, wire.TypeResume, wire.DecodeResume)
		},
		"refused": func(j *joiner, ref uint32) {
			j.conn.send(wire.ErrorFrame{Ref: ref, Error: wire.Error{Code: wire.CodeRefused}})
		},
		"disconnected": func(j *joiner, _ uint32) {
			j.conn.closeWith(wire.CloseShutdown, "")
			j.conn = j.f.accept()
		},
	} {
		withJoiner(t, name, func(j *joiner) {
			j.giveUp("lobby")
			first := j.nextRef()
			j.giveUp("lobby") // never sent
			again := j.start(j.t.Context(), "lobby")
			j.wantSilence()
			endFirst(j, first)
			j.wantAdmitted(again)
		})
	}
}

// A user's own room is joined without a name.
func TestJoinThatCollidesWithAnAbandonedOneIsRepeated(t *testing.T) {
	for _, names := range [][2]string{{"", ""}, {"", "lobby"}, {"lobby", ""}} {
		withJoiner(t, names[0]+","+names[1], func(j *joiner) {
			j.giveUp(names[0])
			first := j.nextRef()
			again := j.start(j.t.Context(), names[1])
			j.conn.send(wire.ErrorFrame{Ref: j.nextRef(), Error: wire.Error{Code: wire.CodeAlreadyMember}})
			j.admitAbandoned(first)
			j.conn.send(wire.Left{Handle: 5, Code: wire.CodeLeft})
			j.wantAdmitted(again)
		})
	}
}

func TestAbandonedJoinDelaysNoOtherRoom(t *testing.T) {
	withJoiner(t, "named", func(j *joiner) {
		j.giveUp("other")
		j.nextRef()
		j.wantAdmitted(j.start(j.t.Context(), "lobby"))
		twice := j.start(j.t.Context(), "lobby")
		j.conn.send(wire.ErrorFrame{Ref: j.nextRef(), Error: wire.Error{Code: wire.CodeAlreadyMember}})
		if e := wire.CodeOf(<-twice); e.Code != wire.CodeAlreadyMember {
			j.t.Errorf("the second join of a room failed with %v", e)
		}
	})
}
