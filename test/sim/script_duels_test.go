package sim

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/limpet-games/limpet/test/kinds/shootout"
)

func TestScriptedOutageDecidesNoDuel(t *testing.T) {
	for _, tc := range []struct {
		name  string
		fault func(*script)
	}{
		{"host killed", func(s *script) { s.current(s.hosts[0]).kill() }},
		{"host powered off", func(s *script) { s.current(s.hosts[0]).powerOff() }},
		{"gateways killed", func(s *script) {
			for _, n := range s.gateways {
				s.current(n).kill()
			}
			time.Sleep(time.Second)
			for _, n := range s.gateways {
				s.start(n)
			}
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			runScript(t, 2, func(s *script) {
				kinds := shootout.Kinds()
				s.serve(kinds...)
				var duels []shootout.Duel
				for i := range 20 {
					room := fmt.Sprint(kinds[i%2].Name, "/", i)
					slow, err := s.newPlayer(fmt.Sprint("slow", i)).open(room, nil, nil, nil)
					s.must(err)
					defer slow.Close()
					quick, err := s.newPlayer(fmt.Sprint("quick", i)).open(room, nil, nil, nil)
					s.must(err)
					defer quick.Close()
					s.moveOff(room, s.hosts[1])
					duels = append(duels, shootout.Duel{Slow: slow.room, Quick: quick.room})
				}
				ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
				defer cancel()
				got, err := shootout.Play(ctx, duels, func() { tc.fault(s) })
				s.must(err)
				t.Log(got)
				if got.Announced == 0 || got.Revoked+got.Changed > 0 {
					s.failf("duel", "G18: %v", got)
				}
			})
		})
	}
}
