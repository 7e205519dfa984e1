package sim

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"

	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/wire"
)

// joinCall is one join of one client instance. Unlike the Go client, it leaves each attempt to its caller.
type joinCall struct {
	player   *player
	instance wire.Instance
	key      wire.JoinKey
	frame    []byte // a join or a find
}

func (p *player) newJoinCall(frame interface{ Append([]byte) []byte }, flags wire.JoinFlags) *joinCall {
	c := &joinCall{player: p, key: wire.JoinKey{Flags: flags}, frame: frame.Append(nil)}
	rand.Read(c.instance[:])
	rand.Read(c.key.ID[:])
	return c
}

// joinLine is the connection of one attempt.
type joinLine struct {
	ws       *websocket.Conn
	mute     atomic.Bool   // its app has been killed, and no longer responds
	answered chan struct{} // closed when joined or err is set
	closed   chan struct{}
	joined   wire.Joined
	err      error

	mu    sync.Mutex
	heard []string // the room's messages, and how the membership has ended; guarded by mu
}

// attempt sends the join through a gateway, with additional flags. The caller must close the line.
func (c *joinCall) attempt(gateway *node, flags wire.JoinFlags) *joinLine {
	l := &joinLine{answered: make(chan struct{}), closed: make(chan struct{})}
	dialer := websocket.Dialer{NetDialContext: c.player.dial, Subprotocols: []string{wire.Subprotocol}, HandshakeTimeout: 5 * time.Second}
	ws, _, err := dialer.Dial("ws://"+gateway.ip+playersPort+"/", nil)
	if err != nil {
		l.answer(wire.Joined{}, err)
		close(l.closed)
		return l
	}
	l.ws = ws
	hello := wire.Hello{Minor: wire.Minor, Instance: c.instance, Token: playerToken(c.player.name), Agent: clientversion.Agent("sim", clientversion.Tool)}
	l.send(hello.Append(nil))
	l.send(wire.JoinKey{ID: c.key.ID, Flags: c.key.Flags | flags}.Append(slices.Clone(c.frame)))
	go l.read()
	return l
}

func (l *joinLine) send(msg []byte) {
	_ = l.ws.WriteMessage(websocket.BinaryMessage, msg) // read reports a broken connection
}

func (l *joinLine) read() {
	defer close(l.closed)
	for {
		_, msg, err := l.ws.ReadMessage()
		if err == nil {
			err = l.receive(msg)
		}
		if err != nil {
			l.answer(wire.Joined{}, err)
			return
		}
	}
}

func (l *joinLine) receive(msg []byte) error {
	switch wire.TypeOf(msg) {
	case wire.TypeJoined:
		l.answer(wire.DecodeJoined(msg))
	case wire.TypeError:
		f, err := wire.DecodeError(msg)
		l.answer(wire.Joined{}, errors.Join(err, &f.Error))
	case wire.TypeProbe:
		f, err := wire.DecodeProbe(msg)
		if !l.mute.Load() {
			l.send(wire.Echo(f).Append(nil))
		}
		return err
	case wire.TypeMessage:
		f, err := wire.DecodeMessage(msg)
		l.hear(string(f.Payload))
		return err
	case wire.TypeLeft:
		f, err := wire.DecodeLeft(msg)
		l.hear(f.Code.String())
		return err
	case wire.TypeLed:
		l.hear("led")
	}
	return nil
}

func (l *joinLine) answer(f wire.Joined, err error) {
	select {
	case <-l.answered:
	default:
		l.joined, l.err = f, err
		close(l.answered)
	}
}

func (l *joinLine) hear(what string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.heard = append(l.heard, what)
}

func (l *joinLine) hasHeard(what string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Contains(l.heard, what)
}

// wait returns the attempt's error.
func (l *joinLine) wait() error {
	select {
	case <-l.answered:
		return l.err
	case <-time.After(20 * time.Second):
		return errors.New("no response")
	}
}

func (l *joinLine) room() string { return l.joined.Kind + "/" + l.joined.Name }

func (l *joinLine) seat() string { return fmt.Sprint("member ", l.joined.Member, " of ", l.room()) }

func (l *joinLine) close() {
	if l.ws != nil {
		_ = l.ws.Close() // a fault may have closed it
	}
	<-l.closed
}
