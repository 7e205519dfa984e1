package flow

import (
	"math"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// The gateway's tests run a Path on simulated networks.

func TestWindowOutgrowsTCPWhilePositionsAndTimesWrapAround(t *testing.T) {
	const end, roundTrip = math.MaxUint32 - 100, 50 * time.Millisecond
	p, now := Path{sent: end, marked: end, acked: end}, end*time.Millisecond
	p.StartDownload(now)
	for tcp := int64(10 * 1460); tcp < 4<<20; tcp *= 2 {
		var marks [][]byte
		for !p.Full() {
			p.Sent(now, p.FragmentSize())
			if p.MarkDue(now) {
				marks = append(marks, p.AppendMark(nil, now))
			}
		}
		if p.inFlight() < tcp || p.Narrow() || len(marks) > 6 {
			t.Fatalf("%d bytes and %d marks are in flight when TCP allows %d bytes: %+v", p.inFlight(), len(marks), tcp, p)
		}
		now += roundTrip
		for _, m := range marks {
			p.Acknowledge(now, m)
		}
	}
}

func TestForgedPongsCannotKeepOutputWaiting(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var p Path
		now := time.Second
		t.Repeat(map[string]func(*rapid.T){
			"send":     func(t *rapid.T) { p.Sent(now, rapid.IntRange(1, 1<<16).Draw(t, "bytes")) },
			"mark":     func(*rapid.T) { p.AppendMark(nil, now) },
			"download": func(*rapid.T) { p.StartDownload(now) },
			"wait":     func(*rapid.T) { now += 700 * time.Millisecond },
			"pong": func(t *rapid.T) {
				n := rapid.Uint32()
				m := mark{p.sent - n.Draw(t, "behind"), n.Draw(t, "in flight"), uint32(now.Milliseconds()) - n.Draw(t, "age")}
				p.Acknowledge(now, m.append(nil))
			},
			"": func(t *rapid.T) {
				if p.acked > p.sent || p.FragmentSize() < minFragment || p.window.size > maxWindow {
					t.Fatalf("%+v", p)
				}
			},
		})
		now += patience
		p.Tick(now)
		p.Tick(now + PauseTick) // a probe ends in two steps
		if p.Full() {
			t.Fatalf("still full: %+v", p)
		}
	})
}

func TestForeignDelayEnds(t *testing.T) {
	const base, now = 50 * time.Millisecond, time.Minute
	for name, end := range map[string]func(*Path){
		"a full socket": (*Path).SocketFull,
		"a prompt pong": func(p *Path) { p.Acknowledge(now+base, p.AppendMark(nil, now)) },
	} {
		p := Path{base: base, hasForeignDelay: true}
		end(&p)
		if !p.isLate(time.Second) {
			t.Errorf("after %s, late pongs are still excused", name)
		}
	}
}
