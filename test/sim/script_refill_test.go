package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/ops/backup/merge"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot/storedump"
	"github.com/limpet-games/limpet/test/support/dumptest"
	"github.com/limpet-games/limpet/wire"
)

// refillScript is a cluster that loses its store. Some rooms are live throughout, and the others are only in the backup.
type refillScript struct {
	*script
	random     *rand.Rand
	live, idle []string
	backup     dumptest.Records
	lostAt     time.Time
}

// The hosts keep running through the loss and the restore. The restore crashes, and so do hosts and the new store.
func TestScriptedRestoreUnderRunningHosts(t *testing.T) {
	for seed := range uint64(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			runScript(t, 3, func(base *script) {
				s := &refillScript{script: base, random: rand.New(rand.NewPCG(seed, 0))}
				s.serve(rooms.Kind{Name: "bank", Durability: rooms.Journal(), EmptyAfter: time.Second, New: func() rooms.Handler {
					return &piggyBank{created: func(name string) {
						if !s.lostAt.IsZero() && name != "new" {
							s.failf("bank/"+name, "was created anew")
						}
					}}
				}, Routes: piggyBankRoutes})
				stop := s.play()
				s.takeBackup()
				time.Sleep(20 * time.Second)
				s.lose()
				s.restore()
				s.wantIdleRoomsBack()
				stop()
				s.wantTrades()
				if s.failed() {
					t.Error(s.report())
				}
			})
		})
	}
}

// play fills the idle rooms. It then counts in the live ones until stop is called, and checks that no count is repeated.
func (s *refillScript) play() (stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var players sync.WaitGroup
	for i := range 4 {
		s.idle, s.live = append(s.idle, fmt.Sprint("bank/idle-", i)), append(s.live, fmt.Sprint("bank/live-", i))
		visitor := s.joinAs(fmt.Sprint("visitor-", i), s.idle[i])
		_, err := visitor.ask([]byte("coin"))
		s.must(errors.Join(err, visitor.room.Leave(ctx)))
		room, c := s.live[i], s.joinAs(fmt.Sprint("player-", i), s.live[i])
		pause := 100 * time.Millisecond << (2 * i) // the last room is mostly quiet
		players.Go(func() {
			for want, isLast := 1, false; !isLast; want++ {
				sleep(ctx, pause)
				isLast = ctx.Err() != nil
				if got, err := c.room.Request(s.t.Context(), []byte("coin")); err != nil || string(got) != strconv.Itoa(want) {
					s.failf(room, "a live room has %s coins, %v; want %d", got, err, want)
					return
				}
			}
		})
	}
	time.Sleep(10 * time.Second)
	return func() {
		cancel()
		players.Wait()
	}
}

// takeBackup puts tombstones between the rooms, so that those come in different batches.
func (s *refillScript) takeBackup() {
	records, err := dumptest.Read(s.t.Context(), s.store.Client)
	s.must(err)
	for i, record := range records {
		s.backup = append(s.backup, record)
		if room, ok := record.(storedump.Room); ok {
			for n := range 200 {
				room.Claim.Room, room.Closed = wire.RoomID(fmt.Sprintf("bank/closed-%d-%d", i, n)), time.Now()
				s.backup = append(s.backup, storedump.Room{Claim: room.Claim, Closed: room.Closed})
			}
		}
	}
}

func (s *refillScript) lose() {
	s.faultf("the store loses its data")
	s.lostAt = time.Now()
	s.store.Flush()
	time.Sleep([]time.Duration{0, 300 * time.Millisecond, 5 * time.Second}[s.random.IntN(3)]) // the hosts may not have noticed yet
}

// restore repeats the restore until it succeeds. Each of the first attempts meets a fault at one of its calls.
func (s *refillScript) restore() {
	for attempt := 0; ; attempt++ {
		calls, faultAt, crashed := 0, s.random.IntN(14), false
		store := s.store.Connect(func(_ context.Context, _ string, do func()) error {
			if calls++; calls-1 == faultAt && attempt < 3 {
				crashed = s.strike(do)
			}
			if crashed {
				return errors.New("the restore has crashed")
			}
			time.Sleep(time.Duration(s.random.IntN(50)) * time.Millisecond)
			do()
			return nil
		})
		_, err := merge.Run(s.t.Context(), store, merge.Backup{Source: s.backup}, func(merge.Result) {})
		if err == nil {
			time.Sleep(2 * time.Second) // as the command does, for the hosts to notice
			return
		}
		if attempt == 3 {
			s.t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		for _, room := range s.idle { // their players try meanwhile, and must not start anew
			if c := s.dialAs("early", client.Config{}); c.join(wire.ModeJoinOrCreate, room, "") == nil {
				s.must(c.room.Leave(s.t.Context()))
			}
		}
	}
}

// strike causes a fault before a call of the restore, and reports whether that has crashed.
func (s *refillScript) strike(call func()) (crashed bool) {
	switch s.random.IntN(4) {
	case 0:
		s.lose()
	case 1:
		time.Sleep(time.Until(s.lostAt.Add(5 * time.Second))) // losing a host together with the store is the stated exception
		s.replace(s.hosts[s.random.IntN(len(s.hosts))])
		time.Sleep(10 * time.Second)
	case 2:
		call()
		return true
	default:
		return true
	}
	return false
}

func (s *refillScript) wantIdleRoomsBack() {
	restored := time.Now()
	var players sync.WaitGroup
	for i, room := range s.idle {
		c := s.dialAs(fmt.Sprint("visitor-", i), client.Config{})
		players.Go(func() {
			if err := c.join(wire.ModeJoinOrCreate, room, ""); err != nil {
				s.failf(room, "its player cannot return: %v", err)
			} else if got, err := c.ask([]byte("coin")); err != nil || string(got) != "2" {
				s.failf(room, "has %s coins, %v; want 2", got, err)
			}
		})
	}
	if players.Wait(); time.Since(restored) > 10*time.Second {
		s.t.Errorf("the players have returned %v after the restore", time.Since(restored))
	}
	time.Sleep(2 * time.Second)
	s.joinAs("newcomer", "bank/new")
}

// wantTrades checks that messages between live and restored rooms arrive once.
func (s *refillScript) wantTrades() {
	coins := func(room string) int {
		count, _, _ := strings.Cut(strings.TrimPrefix(s.command(room, "look"), `{"Coins":`), ",")
		n, err := strconv.Atoi(count)
		s.must(err)
		return n
	}
	for _, pair := range [][2]string{{s.live[0], s.idle[0]}, {s.idle[0], s.live[0]}} {
		before := coins(pair[1])
		s.command(pair[0], "pay "+pair[1])
		time.Sleep(15 * time.Second)
		if after := coins(pair[1]); after != before+1 {
			s.t.Errorf("after a payment of %s, %s has gone from %d to %d coins", pair[0], pair[1], before, after)
		}
	}
}
