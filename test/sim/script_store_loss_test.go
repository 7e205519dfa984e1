package sim

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/wire"
)

// piggyBank counts requests and messages. A request "onward" transfers its sender to a new room.
type piggyBank struct {
	rooms.Base
	created func(room string) `cbor:"-"`
	state   struct{ Coins, Failed, Transferred int }
}

var piggyBankRoutes = []rooms.Route{
	rooms.OnRequest((*piggyBank).Request),
	rooms.OnMessage((*piggyBank).Receive),
	rooms.OnReply((*piggyBank).Reply),
	rooms.OnCommand((*piggyBank).Command),
}

func (b *piggyBank) State() any { return &b.state }

func (b *piggyBank) Start(r rooms.Room, s rooms.Start) {
	if s.Why == rooms.Created {
		b.created(r.Name())
	}
}

func (b *piggyBank) Request(r rooms.Room, m rooms.Member, data []byte) ([]byte, error) {
	if string(data) == "onward" {
		return nil, rooms.Transfer(r, rooms.To{Kind: "bank"}, m)
	}
	b.state.Coins++
	return []byte(strconv.Itoa(b.state.Coins)), nil
}

func (b *piggyBank) TransferDone(_ rooms.Room, result rooms.TransferResult) {
	if result.Err == nil {
		b.state.Transferred++
	}
}

func (b *piggyBank) Command(r rooms.Room, data []byte) (_ []byte, err error) {
	if to, ok := strings.CutPrefix(string(data), "pay "); ok {
		err = rooms.Send(r, to, []byte("coin"))
	}
	return mustJSON(b.state), err
}

func (b *piggyBank) Receive(rooms.Room, string, []byte) ([]byte, error) {
	b.state.Coins++
	return nil, nil
}

func (b *piggyBank) Reply(_ rooms.Room, _ string, _ []byte, _ []byte, err error) {
	if err != nil {
		b.state.Failed++
	}
}

// lossScript is a cluster whose store has come back empty. Ann's room is only in the backup, and Bob still plays in his.
type lossScript struct {
	*script
	backup     *memstore.Snapshot
	backupMark string
	bob        *caller
	mayEnd     chan struct{} // closed once Ann's room may be created anew
}

// runLossScript calls f after the loss. With isForgotten, no node remembers that Ann has had a room.
func runLossScript(t *testing.T, isForgotten bool, f func(*lossScript)) {
	runScript(t, 2, func(script *script) {
		s := &lossScript{script: script, mayEnd: make(chan struct{})}
		lost := make(chan struct{})
		newBank := func() rooms.Handler {
			return &piggyBank{created: func(name string) {
				if name == "ann" && isClosed(lost) && !isClosed(s.mayEnd) {
					s.failf("bank/ann", "was created anew, although a backup may have it")
				}
			}}
		}
		s.serve(rooms.Kind{Name: "bank", Durability: rooms.Journal(), EmptyAfter: time.Second, New: newBank, Routes: piggyBankRoutes},
			rooms.Kind{Name: "fleeting", Durability: rooms.None(), New: newBank, Routes: piggyBankRoutes})
		ann := s.joinAs("ann", "bank/ann")
		s.wantCoins(ann, 1)
		s.must(ann.room.Leave(s.t.Context()))
		s.bob = s.joinAs("bob", "bank/bob")
		s.wantCoins(s.bob, 1)
		time.Sleep(20 * time.Second) // longer than hosts repeat their writes
		if isForgotten {
			s.replaceAll(s.nodes)
		}
		direct := s.store.Connect(func(_ context.Context, _ string, do func()) error { do(); return nil })
		beat, err := direct.Beat(s.t.Context(), "script", 0)
		s.must(err)
		s.backup, s.backupMark = s.store.Snapshot(), beat.Mark
		close(lost)
		s.store.Flush()
		f(s)
		if s.failed() {
			s.t.Error(s.report())
		}
	})
}

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func (s *lossScript) wantCoins(c *caller, want int) {
	s.t.Helper()
	if got, err := c.ask([]byte("coin")); err != nil || string(got) != strconv.Itoa(want) {
		s.t.Fatalf("%s coins, %v; want %d", got, err, want)
	}
}

func (s *lossScript) isReported() bool {
	return strings.Contains(s.request(http.MethodGet, "/v1/health", ""), "store_awaits_restore")
}

// wantHeld checks that Ann is told to wait, and the operator why.
func (s *lossScript) wantHeld() {
	s.t.Helper()
	for _, mode := range []wire.Mode{wire.ModeJoinOrCreate, wire.ModeCreate, wire.ModeJoin} {
		err := s.dialAs("ann", client.Config{}).join(mode, "bank/ann", "")
		if !hasCode(err, wire.CodeRoomBroken) || !strings.Contains(err.Error(), "lost data") {
			s.t.Errorf("Ann's join in mode %d ends with %v", mode, err)
		}
	}
	if time.Sleep(2 * time.Second); !s.isReported() {
		s.t.Error("the loss is not reported")
	}
}

func (s *lossScript) wantOver() {
	s.t.Helper()
	if time.Sleep(5 * time.Second); s.isReported() {
		s.t.Error("the loss is still reported")
	}
	s.joinAs("cleo", "bank/cleo")
}

func (s *lossScript) replaceAll(nodes []*node) {
	for _, n := range nodes {
		s.replace(n)
		time.Sleep(5 * time.Second)
	}
}

func TestScriptedLostStoreAwaitsItsRestore(t *testing.T) {
	runLossScript(t, true, func(s *lossScript) {
		s.wantHeld()
		s.wantCoins(s.bob, 2)
		s.command("bank/bob", "pay bank/ann")

		s.joinAs("dan", "fleeting/named")
		s.must(s.dialAs("dan", client.Config{}).join(wire.ModeAny, "bank/", ""))
		s.request(http.MethodPost, "/api/v1/rooms", `{"kind":"bank"}`)
		s.joinAs("eve", "bank/bob").do("onward")

		s.replaceAll(s.hosts)
		s.wantHeld()
		s.store.Flush() // a second loss does not make the first store any less the one to restore
		s.wantHeld()
		s.replaceAll(s.hosts)

		s.store.Rollback(s.backup)
		s.store.SetMark(s.backupMark)
		s.wantOver()
		time.Sleep(time.Minute) // the sender has slowed down its retries
		s.wantCoins(s.joinAs("ann", "bank/ann"), 3)
		if got, want := s.command("bank/bob", "look"), `{"Coins":2,"Failed":0,"Transferred":1}`; strings.TrimSpace(got) != want {
			s.t.Errorf("Bob's room has %s, want %s", got, want)
		}
	})
}

func TestScriptedLossOfTheStoreIsAccepted(t *testing.T) {
	runLossScript(t, false, func(s *lossScript) {
		late := s.hosts[0] // notices the loss only after it was accepted
		s.cut(20*time.Second, func(from, to string) bool { return from == late.ip && to == storeIP })
		time.Sleep(5 * time.Second)
		close(s.mayEnd)
		for _, want := range []bool{true, false} {
			if got := s.callNode(s.hosts[1], http.MethodPost, "/v1/accept-loss", "", "{}"); !strings.Contains(got.body, fmt.Sprint(want)) {
				s.t.Errorf("accept-loss responds %s, want %t", got, want)
			}
		}
		time.Sleep(20 * time.Second)
		s.wantOver()
		s.wantCoins(s.joinAs("ann", "bank/ann"), 1)
		s.replaceAll(s.hosts)
		s.wantOver()
	})
}
